// IdentityProviders: the keys that verify OAuth tokens, for each listener that offers OAUTHBEARER.
//
// The node starts them before its listeners accept clients, and stops them after the last connection has ended. Shard
// 0.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "metadata/config/config_map.h"
#include "oauth/provider_keys.h"
#include "sasl/exchange.h"

namespace moldau::server {

class IdentityProviders {
 public:
  explicit IdentityProviders(runtime::Environment& environment) : environment_(environment) {}

  // Does nothing if the listener does not offer OAUTHBEARER. The error names the key.
  [[nodiscard]] runtime::task<result<void, std::string>> start(const metadata::ConfigMap& config,
                                                               const std::string& listener_name);
  // No more keys are read; the last ones stay usable.
  [[nodiscard]] runtime::task<void> stop();

  // For security::SaslSurroundings. Null if the listener does not offer OAUTHBEARER.
  [[nodiscard]] std::function<std::unique_ptr<sasl::ServerExchange>()> begin_at(const std::string& listener_name) const;

 private:
  runtime::Environment& environment_;
  std::map<std::string, std::unique_ptr<oauth::ProviderKeys>> by_listener_;
};

}  // namespace moldau::server
