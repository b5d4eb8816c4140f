// From the sasl.* settings of a listener to what it offers.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "metadata/config/config_map.h"
#include "sasl/jaas.h"
#include "security/sasl_listener.h"

namespace moldau::security {

// What some mechanisms need of the node. Without it they are refused, or nobody can log in with them.
struct SaslSurroundings {
  std::function<int64_t()> wall_clock_ms;  // for delegation tokens
  // For OAUTHBEARER: begins an exchange with the keys of the listener's identity provider.
  std::function<std::unique_ptr<sasl::ServerExchange>()> begin_oauthbearer;
};

// Settings with the prefix `listener.name.LISTENER.` come first, as in Kafka; sasl.jaas.config and
// connections.max.reauth.ms may also name the mechanism. `cluster_id` is asked later, when clients log in. The error is
// a sentence that names the key and says what to do.
[[nodiscard]] result<SaslListenerPtr, std::string> make_sasl_listener(const metadata::ConfigMap& config,
                                                                      std::string_view listener_name,
                                                                      std::function<std::string()> cluster_id,
                                                                      const SaslSurroundings& node = {});

// Fails if the listener does not offer `mechanism`, which `key` names: nodes could not log in at each other.
[[nodiscard]] result<void, std::string> check_mechanism_of_nodes(const SaslListener& listener,
                                                                 std::string_view listener_name, std::string_view key,
                                                                 const std::string& mechanism);

// The settings of a mechanism on a listener, else those of the listener, else those of the node; without prefixes.
[[nodiscard]] metadata::ConfigMap sasl_settings(const metadata::ConfigMap& config, std::string_view listener_name,
                                                std::string_view mechanism);
// Their sasl.jaas.config. `if_missing` ends the error "KEY: not set, ...".
[[nodiscard]] result<sasl::LoginModule, std::string> read_login(const metadata::ConfigMap& config,
                                                                std::string_view listener_name,
                                                                std::string_view mechanism,
                                                                std::string_view if_missing);

}  // namespace moldau::security
