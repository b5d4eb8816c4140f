// ConfigMap: unparsed config values by key. Configs are supplied, stored in records and merged in this form.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "metadata/config/config_value.h"

namespace moldau::metadata {

using ConfigMap = std::map<std::string, std::string, std::less<>>;

// Returns the key's unparsed value, or null if the key is not set.
[[nodiscard]] inline const std::string* find_raw_value(const ConfigMap& map, std::string_view key) {
  const auto found = map.find(key);
  return found == map.end() ? nullptr : &found->second;
}

// Returns a broker's effective config. Per-broker dynamic values override cluster-wide defaults, which override
// `static_config`. As in Kafka, a dynamic value also hides its synonyms in lower layers (log.retention.ms hides
// log.retention.hours). Invalid dynamic values are ignored.
[[nodiscard]] ConfigMap effective_broker_config(const ConfigMap& static_config, const ConfigMap& dynamic_default,
                                                const ConfigMap& dynamic_broker);

// Returns the value of a node config, or its default. The key must exist, and its value must be valid if set.
[[nodiscard]] ConfigValue node_value(const ConfigMap& props, std::string_view key);

// Typed variants of node_value(). A null value is returned as 0, an empty string or an empty list.
[[nodiscard]] int64_t node_integer(const ConfigMap& props, std::string_view key);
[[nodiscard]] bool node_boolean(const ConfigMap& props, std::string_view key);
[[nodiscard]] std::string node_string(const ConfigMap& props, std::string_view key);
[[nodiscard]] std::vector<std::string> node_list(const ConfigMap& props, std::string_view key);

// Returns all synonyms of a broker key, including the key itself, in order of precedence. "listener.name.X.KEY" is
// followed by KEY.
[[nodiscard]] std::vector<std::string_view> broker_synonyms(std::string_view name);

}  // namespace moldau::metadata
