// SASL OAUTHBEARER (RFC 7628) as Kafka implements it (KIP-255, KIP-768): the client presents a JWT issued by an
// identity provider.
//
// If the token is rejected, the server sends a JSON error status, the client acknowledges it with one byte, and the
// exchange then fails (RFC 7628, section 3.2.3).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "security/sasl/exchange.h"
#include "security/sasl/json_web_keys.h"
#include "security/sasl/jwt.h"

namespace moldau::sasl {

inline constexpr std::string_view oauthbearer_mechanism = "OAUTHBEARER";

// Supplies the identity provider's keys, as of the last JWKS refresh. May be called on any shard.
class VerificationKeyResolver {
 public:
  virtual ~VerificationKeyResolver() = default;
  [[nodiscard]] virtual std::shared_ptr<const JsonWebKeys> keys() const = 0;
  // Called when a token has an unknown key id: the provider may have rotated its keys.
  virtual void on_unknown_key(std::string_view key_id) = 0;
};

// Everything that the server needs to validate a token.
struct JwtValidationContext {
  VerificationKeyResolver& key_resolver;
  JwtRules rules;
  std::function<int64_t()> wall_clock_ms;
};

// `validation_context` must outlive the exchange.
[[nodiscard]] std::unique_ptr<ServerExchange> make_oauthbearer_server(const JwtValidationContext& validation_context);

// `extensions` are the `extension_NAME` options in sasl.jaas.config (KIP-342).
[[nodiscard]] std::unique_ptr<ClientExchange> make_oauthbearer_client(std::string token,
                                                                      std::map<std::string, std::string> extensions);

}  // namespace moldau::sasl
