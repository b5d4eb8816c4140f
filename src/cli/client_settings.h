// The -X KEY=VALUE option, which overrides client properties. Besides Kafka's keys, it takes the connection keys of
// librdkafka (kcat) and rpk. Pure.
#pragma once

#include <string>
#include <vector>

#include "client/error.h"
#include "metadata/config/config_map.h"

namespace moldau::cli {

// Applies each KEY=VALUE to `properties`, under Kafka's key. A user and password or a tls.* key also switch on SASL or
// TLS, unless security.protocol is among the settings. Fails on a key that would have no effect. Errors never quote a
// value, which may be a secret.
[[nodiscard]] client::client_result<> apply_client_settings(metadata::ConfigMap& properties,
                                                            const std::vector<std::string>& settings);

}  // namespace moldau::cli
