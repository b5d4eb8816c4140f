// Verifies a JSON Web Token (RFC 7519) against an identity provider's keys, following Kafka's BrokerJwtValidator.
//
// The token must be signed with one of the keys and have `exp` and `iat` claims. Unsigned and HMAC-signed tokens are
// rejected.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "security/sasl/json_web_keys.h"

namespace moldau::sasl {

// JWT validation rules, from the sasl.oauthbearer.* configs.
struct JwtRules {
  std::optional<std::string> expected_issuer;   // if unset, any issuer is accepted
  std::vector<std::string> expected_audiences;  // at least one must match; if empty, any audience is accepted
  std::string subject_claim = "sub";            // the claim with the principal name
  std::string scope_claim = "scope";
  int64_t clock_skew_ms = 30'000;
};

struct VerifiedJwt {
  std::string subject;
  int64_t expires_at_ms = 0;
};

// Why a token was rejected. `reason` is safe to log: it never quotes the token's signature.
struct JwtError {
  std::string reason;
  std::optional<std::string> unknown_key_id;  // set if the JWKS lacks the token's key id and may need a refresh
};

[[nodiscard]] result<VerifiedJwt, JwtError> verify_jwt(std::string_view token, const JsonWebKeys& keys,
                                                       const JwtRules& rules, int64_t now_ms);

}  // namespace moldau::sasl
