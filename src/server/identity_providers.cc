#include "server/identity_providers.h"

#include <fmt/format.h>

#include <algorithm>

#include "sasl/jaas.h"
#include "sasl/oauthbearer.h"
#include "security/make_sasl_listener.h"

namespace moldau::server {

using runtime::task;

task<result<void, std::string>> IdentityProviders::start(const metadata::ConfigMap& config,
                                                         const std::string& listener_name) {
  const metadata::ConfigMap settings = security::sasl_settings(config, listener_name, sasl::oauthbearer_mechanism);
  const auto mechanisms = metadata::node_list(settings, "sasl.enabled.mechanisms");
  if (std::ranges::find(mechanisms, sasl::oauthbearer_mechanism) == mechanisms.end())
    co_return result<void, std::string>{};
  auto provider = oauth::read_provider_settings(settings);
  if (!provider) co_return fail(fmt::format("listener {}: {}", listener_name, provider.error()));
  // The login module's options concern the connection to the provider.
  if (const std::string* text = metadata::find_given(settings, "sasl.jaas.config")) {
    const auto login = sasl::parse_jaas_config(*text);
    if (!login) co_return fail(fmt::format("listener {}: sasl.jaas.config: {}", listener_name, login.error()));
    provider->trust = oauth::read_trust(*login);
  }
  auto keys = std::make_unique<oauth::ProviderKeys>(environment_, std::move(*provider));
  auto started = co_await keys->start();
  if (started) by_listener_[listener_name] = std::move(keys);
  co_return started;
}

task<void> IdentityProviders::stop() {
  for (const auto& [listener_name, keys] : by_listener_) co_await keys->stop();
}

std::function<std::unique_ptr<sasl::ServerExchange>()> IdentityProviders::begin_at(
    const std::string& listener_name) const {
  const auto found = by_listener_.find(listener_name);
  if (found == by_listener_.end()) return {};
  return [keys = found->second.get()] { return sasl::make_oauthbearer_server(keys->authority()); };
}

}  // namespace moldau::server
