#include "tiers/restore/former_settings.h"

#include <fmt/format.h>

#include <set>

#include "metadata/config/config_tables.h"
#include "metadata/config/topic_defaults.h"
#include "tiers/points/metadata_snapshot.h"

namespace moldau::tiers {

using metadata::ConfigKey;
using metadata::ConfigMap;
using metadata::ConfigTable;
using metadata::ResourceType;

static bool is_topic_default(std::string_view name) {
  return std::ranges::any_of(metadata::config_keys(ConfigTable::topic), [name](const ConfigKey& key) {
    return std::ranges::count(key.broker_keys, name, &metadata::BrokerSynonym::name) > 0;
  });
}

static bool is_authorizer_setting(std::string_view name) {
  const metadata::RemovedKey* key = metadata::find_removed_key(name);
  return name == "authorizer.class.name" || (key != nullptr && key->is_authorizer_key);
}

static std::string_view setting_or_default(const ConfigMap& settings, std::string_view name) {
  if (const std::string* value = metadata::find_raw_value(settings, name)) return *value;
  const ConfigKey* key = metadata::find_node_key(name);
  return key == nullptr ? "" : key->default_value.value_or("");
}

FormerSettings FormerSettings::of(const metadata::MetadataRecords& snapshot) {
  FormerSettings settings;
  for (const metadata::MetadataRecord& record : snapshot) {
    const auto* config = std::get_if<protocol::ConfigRecord>(&record.message);
    if (config == nullptr || static_cast<ResourceType>(config->resource_type) != ResourceType::broker) continue;
    if (config->resource_name == static_config_resource)
      settings.from_file[config->name] = config->value.value_or("");
    else if (config->resource_name.empty() && !is_secret_config(ResourceType::broker, config->name))
      settings.cluster_wide[config->name] = config->value.value_or("");
  }
  return settings;
}

ConfigMap FormerSettings::topic_defaults(const ConfigMap& static_config) const {
  const ConfigMap broker = metadata::effective_broker_config(static_config, cluster_wide, {});
  ConfigMap defaults;
  for (const ConfigKey& key : metadata::config_keys(ConfigTable::topic))
    if (!key.broker_keys.empty() && key.support == metadata::Support::effective)
      defaults[std::string(key.name)] = metadata::format_config_value(metadata::topic_default_value(key, broker));
  return defaults;
}

std::vector<std::string> FormerSettings::differences(const metadata::LoadedConfig& config) const {
  std::vector<std::string> lines;
  if (from_file.empty()) return lines;
  const ConfigMap own = behavior_settings(config.node, config.static_config);
  std::set<std::string_view> names;
  for (const ConfigMap* settings : {&from_file, &own})
    for (const auto& [name, value] : *settings) names.insert(name);
  for (const std::string_view name : names) {
    const std::string_view before = setting_or_default(from_file, name);
    const std::string_view after = setting_or_default(own, name);
    if (before == after || cluster_wide.contains(name) || is_topic_default(name)) continue;
    if (!config.node.is_broker && !is_authorizer_setting(name) && name != controller_protocol_setting) continue;
    // Only a backup that stops, or deletes its points sooner, matters.
    if (name == "moldau.remote.backup.interval.ms" && metadata::node_integer(own, name) > 0) continue;
    if (name == "moldau.remote.backup.retention.ms" &&
        metadata::node_integer(own, name) >= metadata::node_integer(from_file, name))
      continue;
    if (name == listener_protocols_setting)
      lines.push_back(
          fmt::format("The listeners had the security protocols {}, but have {} in this file.", before, after));
    else
      lines.push_back(
          fmt::format("{} was '{}', but is '{}' in this file.{}", name, before, after,
                      name == "authorizer.class.name" && after.empty() ? " No ACL would be enforced." : ""));
  }
  return lines;
}

}  // namespace moldau::tiers
