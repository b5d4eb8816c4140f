// OAUTHBEARER (RFC 7628) as Kafka speaks it (KIP-255, KIP-768): the client shows a JSON Web Token of an identity
// provider.
//
// A refused client first gets a JSON text with the status, answers it with one byte, and then fails.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "sasl/exchange.h"
#include "sasl/json_web_keys.h"
#include "sasl/jwt.h"

namespace moldau::sasl {

inline constexpr std::string_view oauthbearer_mechanism = "OAUTHBEARER";

// The identity provider's keys, as this node last read them. Callable on every shard.
class TokenKeys {
 public:
  virtual ~TokenKeys() = default;
  [[nodiscard]] virtual std::shared_ptr<const JsonWebKeys> keys() const = 0;
  // A token names a key that is not among them: perhaps the provider has new ones.
  virtual void look_for(std::string_view key_id) = 0;
};

struct OauthbearerAuthority {
  TokenKeys& keys;
  JwtRules rules;
  std::function<int64_t()> wall_clock_ms;
};

// `authority` must outlive the exchange.
[[nodiscard]] std::unique_ptr<ServerExchange> make_oauthbearer_server(const OauthbearerAuthority& authority);

// `extensions` are the options `extension_NAME` of sasl.jaas.config (KIP-342).
[[nodiscard]] std::unique_ptr<ClientExchange> make_oauthbearer_client(std::string token,
                                                                      std::map<std::string, std::string> extensions);

}  // namespace moldau::sasl
