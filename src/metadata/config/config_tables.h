// Config key tables and lookup functions. Constant data; thread-safe.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "metadata/config/config_key.h"

namespace moldau::metadata {

enum class ConfigTable : uint8_t {
  broker,
  broker_dynamic,
  moldau,
  topic,
  group,
  client_metrics,
  user_client_quota,
  ip_quota
};

// Returns all keys of a table, sorted by name. `broker` holds the keys that Kafka accepts in server.properties,
// `broker_dynamic` the dynamic-only keys, and `moldau` the keys that start with "moldau.".
[[nodiscard]] std::span<const ConfigKey> config_keys(ConfigTable table);

// Null if the table does not hold the key.
[[nodiscard]] const ConfigKey* find_config_key(ConfigTable table, std::string_view name);

// Looks up a Kafka or Moldau node config, with or without a listener prefix
// ("listener.name.internal.num.network.threads" resolves to num.network.threads, and
// "listener.name.sasl.plain.sasl.jaas.config" to sasl.jaas.config). Returns null if unknown.
[[nodiscard]] const ConfigKey* find_node_key(std::string_view name);

// Looks up a key from an earlier Kafka release, or an authorizer key. Returns null if there is none.
[[nodiscard]] const RemovedKey* find_removed_key(std::string_view name);

// Returns the known key closest to the mistyped `name`, or an empty string if no key is close enough. The edit distance
// may be at most 8, and at most a third of the length of `name`.
[[nodiscard]] std::string_view nearest_node_key(std::string_view name);

}  // namespace moldau::metadata
