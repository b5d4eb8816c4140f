#include "server/network/listener_security.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/text.h"
#include "metadata/config/config_tables.h"
#include "metadata/config/java_classes.h"
#include "security/login/make_sasl_listener.h"
#include "security/sasl/jaas.h"
#include "security/sasl/oauthbearer.h"

namespace moldau::server {

static std::string listener_prefix(std::string_view name) { return fmt::format("listener.name.{}.", lower_case(name)); }

// As in Kafka, a SASL_SSL listener requires client certificates only if ssl.client.auth has the listener prefix
// (KIP-684).
tls::Settings tls_settings(const metadata::ConfigMap& config, std::string_view listener_name,
                           metadata::SecurityProtocol protocol) {
  metadata::ConfigMap filtered = config;
  if (uses_sasl(protocol)) filtered.erase("ssl.client.auth");
  return tls::Settings(filtered, listener_prefix(listener_name));
}

metadata::ConfigMap authentication_settings(const metadata::ConfigMap& config, std::string_view listener_name,
                                            metadata::SecurityProtocol protocol) {
  const std::string prefix = listener_prefix(listener_name);
  metadata::ConfigMap settings;
  for (const auto& [name, value] : config) {
    if (name.starts_with("listener.name.") && !name.starts_with(prefix)) continue;
    const std::string_view key = std::string_view(name).substr(name.starts_with(prefix) ? prefix.size() : 0);
    if (const auto* known = metadata::find_node_key(key); known && known->support == metadata::Support::none) continue;
    const bool is_sasl_key = key.contains("sasl.") || key.ends_with("connections.max.reauth.ms");
    const bool is_tls_key = key == "ssl.principal.mapping.rules" || key == "ssl.engine.factory.class";
    if ((is_sasl_key && uses_sasl(protocol)) || (is_tls_key && uses_tls(protocol)) || key == "principal.builder.class")
      settings.emplace(name, value);
  }
  return settings;
}

// Null if the listener does not offer OAUTHBEARER.
static result<std::shared_ptr<oauth::JwksCache>, std::string> make_jwks_cache(runtime::Environment& environment,
                                                                              const metadata::EffectiveConfig& config,
                                                                              const std::string& listener_name) {
  const metadata::ConfigMap settings =
      security::sasl_settings(config.unparsed(), listener_name, sasl::oauthbearer_mechanism);
  const auto mechanisms = metadata::node_value<"sasl.enabled.mechanisms">(settings);
  if (std::ranges::find(mechanisms, sasl::oauthbearer_mechanism) == mechanisms.end()) return nullptr;
  auto provider = oauth::read_provider_settings(settings);
  if (!provider) return fail(fmt::format("listener {}: {}", listener_name, provider.error()));
  // The login module options configure the connection to the identity provider.
  if (const std::string* value = metadata::find_raw_value(settings, "sasl.jaas.config")) {
    const auto login = sasl::parse_jaas_config(*value);
    if (!login) return fail(fmt::format("listener {}: sasl.jaas.config: {}", listener_name, login.error()));
    provider->truststore = oauth::read_truststore_config(*login);
  }
  return std::make_shared<oauth::JwksCache>(environment, std::move(*provider));
}

result<ListenerSecurity, std::string> make_authentication(runtime::Environment& environment,
                                                          const metadata::EffectiveConfig& config,
                                                          const metadata::ListenerEndpoint& listener,
                                                          std::function<std::string()> cluster_id) {
  ListenerSecurity built;
  built.protocol = listener.protocol;
  built.authentication = authentication_settings(config.unparsed(), listener.name, listener.protocol);
  for (const auto& [name, value] : built.authentication) MOLDAU_CHECK(metadata::check_java_classes(name, value));
  if (uses_tls(listener.protocol)) {
    constexpr std::string_view key = "ssl.principal.mapping.rules";
    const tls::Settings settings = tls_settings(config.unparsed(), listener.name, listener.protocol);
    const std::string* rules = settings.find(key);
    auto mapping = security::PrincipalMapping::parse(rules == nullptr ? "DEFAULT" : *rules);
    if (!mapping) return fail(fmt::format("{}: {}", settings.configured_key(key), mapping.error()));
    built.principal_mapping = *std::move(mapping);
  }
  if (!uses_sasl(listener.protocol)) return built;
  MOLDAU_TRY(built.jwks_cache, make_jwks_cache(environment, config, listener.name));
  security::SaslEnvironment node{.wall_clock_ms = [&environment] { return environment.wall_clock_ms(); },
                                 .begin_oauthbearer = {}};
  if (built.jwks_cache != nullptr)
    node.begin_oauthbearer = [keys = built.jwks_cache] {
      return sasl::make_oauthbearer_server(keys->validation_context());
    };
  MOLDAU_TRY(built.sasl, security::make_sasl_listener(config.unparsed(), listener.name, std::move(cluster_id), node));
  return built;
}

}  // namespace moldau::server
