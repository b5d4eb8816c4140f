#include "metadata/config/config_map.h"

#include <algorithm>

#include "base/assert.h"
#include "metadata/config/config_tables.h"
#include "metadata/config/mirror_settings.h"

namespace moldau::metadata {
namespace {

// Synonym groups, finest unit first.
constexpr std::string_view retention[] = {"log.retention.ms", "log.retention.minutes", "log.retention.hours"};
constexpr std::string_view roll[] = {"log.roll.ms", "log.roll.hours"};
constexpr std::string_view roll_jitter[] = {"log.roll.jitter.ms", "log.roll.jitter.hours"};
constexpr std::string_view flush[] = {"log.flush.interval.ms", "log.flush.scheduler.interval.ms"};

void apply_overlay(ConfigMap& config, const ConfigMap& dynamic) {
  for (const auto& [name, text] : dynamic) {
    const auto* key = find_node_key(name);
    if (key && !parse_config_value(*key, text)) continue;
    if (key && key->name != name) continue;  // a listener-specific value does not affect other listeners
    for (const auto synonym : broker_synonyms(name))
      if (const auto found = config.find(synonym); found != config.end()) config.erase(found);
  }
  for (const auto& [name, text] : dynamic) {
    const auto* key = find_node_key(name);
    // A mirror's settings are those of a client, although they end like a listener's.
    if (!name.starts_with(mirror_prefix) && (!key || parse_config_value(*key, text))) config[name] = text;
  }
}

}  // namespace

std::vector<std::string_view> broker_synonyms(std::string_view name) {
  using Names = std::span<const std::string_view>;
  const auto to_vector = [](Names names) { return std::vector<std::string_view>(names.begin(), names.end()); };
  for (const auto group : {Names(retention), Names(roll), Names(roll_jitter)})
    if (std::ranges::find(group, name) != group.end()) return to_vector(group);
  if (name == flush[0]) return to_vector(flush);
  const auto* key = find_node_key(name);
  if (key && key->name != name) return {name, key->name};
  return {name};
}

ConfigMap effective_broker_config(const ConfigMap& static_config, const ConfigMap& dynamic_default,
                                  const ConfigMap& dynamic_broker) {
  ConfigMap config = static_config;
  apply_overlay(config, dynamic_default);
  apply_overlay(config, dynamic_broker);
  return config;
}

ConfigValue node_value(const ConfigMap& props, std::string_view name) {
  const auto* key = find_node_key(name);
  MOLDAU_ASSERT_MSG(key, "config key is not in the schema");
  const auto* text = find_raw_value(props, name);
  if (!text) return default_config_value(*key);
  auto value = parse_config_value(*key, *text);
  MOLDAU_ASSERT_MSG(value.has_value(), "config values must be validated before use");
  return std::move(*value);
}

int64_t node_integer(const ConfigMap& props, std::string_view key) {
  const auto value = node_value(props, key);
  if (std::holds_alternative<std::monostate>(value)) return 0;
  return std::get<int64_t>(value);
}

std::string node_string(const ConfigMap& props, std::string_view key) {
  return format_config_value(node_value(props, key));
}

}  // namespace moldau::metadata
