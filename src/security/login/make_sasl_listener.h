// Builds a SaslListener from a listener's sasl.* configs.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "metadata/config/config_map.h"
#include "security/login/sasl_listener.h"
#include "security/sasl/jaas.h"

namespace moldau::security {

// Node services that some mechanisms need. If a service is missing, configuring the mechanism or authenticating with it
// fails.
struct SaslEnvironment {
  std::function<int64_t()> wall_clock_ms;  // used to check delegation token expiry
  // For OAUTHBEARER: starts an exchange that uses the keys of the listener's identity provider.
  std::function<std::unique_ptr<sasl::ServerExchange>()> begin_oauthbearer;
};

// Configs prefixed with `listener.name.LISTENER.` take precedence, as in Kafka; sasl.jaas.config and
// connections.max.reauth.ms may also have a mechanism prefix. `cluster_id` is called later, when clients authenticate.
// The error message includes the config key and how to fix it.
[[nodiscard]] result<SaslListenerPtr, std::string> make_sasl_listener(const metadata::ConfigMap& config,
                                                                      std::string_view listener_name,
                                                                      std::function<std::string()> cluster_id,
                                                                      const SaslEnvironment& environment = {});

// Fails if `mechanism`, the value of the config `key`, is not enabled on the listener, because nodes would then be
// unable to authenticate to each other.
[[nodiscard]] result<void, std::string> check_inter_node_mechanism(const SaslListener& listener,
                                                                   std::string_view listener_name, std::string_view key,
                                                                   const std::string& mechanism);

// Returns the effective configs under unprefixed keys. Mechanism-level values override listener-level values, which
// override node-level values.
[[nodiscard]] metadata::ConfigMap sasl_settings(const metadata::ConfigMap& config, std::string_view listener_name,
                                                std::string_view mechanism);
// Parses the effective sasl.jaas.config. `missing_config_hint` completes the error message "KEY: not set, ...".
[[nodiscard]] result<sasl::LoginModule, std::string> read_login_module(const metadata::ConfigMap& config,
                                                                       std::string_view listener_name,
                                                                       std::string_view mechanism,
                                                                       std::string_view missing_config_hint);

}  // namespace moldau::security
