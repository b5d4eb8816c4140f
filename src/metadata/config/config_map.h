// ConfigMap: unparsed config values by key. Configs are supplied, stored in records and merged in this form.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "metadata/config/config_value.h"
#include "metadata/config/generated_types.h"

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

[[nodiscard]] int64_t node_integer(const ConfigMap& props, std::string_view key);     // 0 if null
[[nodiscard]] std::string node_string(const ConfigMap& props, std::string_view key);  // as DescribeConfigs shows it

template <KeyName name>
using ValueOf = typename KeyType<name>::type;
// A null value gives zero, or an empty string or list.
template <KeyName name>
[[nodiscard]] ValueOf<name> as_type(const ConfigValue& value) {
  return std::holds_alternative<std::monostate>(value) ? ValueOf<name>{} : std::get<ValueOf<name>>(value);
}
// For code that builds typed options from a map, once. Everything else reads a Config.
template <KeyName name>
[[nodiscard]] ValueOf<name> node_value(const ConfigMap& props) {
  return as_type<name>(node_value(props, name.view()));
}

// Returns all synonyms of a broker key, including the key itself, in order of precedence. "listener.name.X.KEY" is
// followed by KEY.
[[nodiscard]] std::vector<std::string_view> broker_synonyms(std::string_view name);

}  // namespace moldau::metadata
