// Verifies a JSON Web Token (RFC 7519) with an identity provider's keys, by the rules of Kafka's BrokerJwtValidator.
//
// It must be signed with one of the keys, never with a shared secret or not at all, and must have `exp` and `iat`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "sasl/json_web_keys.h"

namespace moldau::sasl {

// From the keys sasl.oauthbearer.*.
struct JwtRules {
  std::optional<std::string> expected_issuer;   // empty: any, if allow.unverified.issuer permits that
  std::vector<std::string> expected_audiences;  // one is enough; empty: any, likewise
  std::string subject_claim = "sub";            // names the user
  std::string scope_claim = "scope";
  int64_t clock_skew_ms = 30'000;
};

struct VerifiedJwt {
  std::string subject;
  int64_t expires_at_ms = 0;
};

// `reason` is for the log: it never quotes the token's signature.
struct JwtError {
  std::string reason;
  std::optional<std::string> unknown_key_id;  // the provider may have newer keys
};

[[nodiscard]] result<VerifiedJwt, JwtError> verify_jwt(std::string_view token, const JsonWebKeys& keys,
                                                       const JwtRules& rules, int64_t now_ms);

}  // namespace moldau::sasl
