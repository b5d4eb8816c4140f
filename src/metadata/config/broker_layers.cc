#include "metadata/config/broker_layers.h"

#include <fmt/format.h>

#include <algorithm>

#include "metadata/config/config_tables.h"

namespace moldau::metadata {

bool is_per_broker_only(std::string_view name) {
  const auto* key = find_node_key(name);
  if (!key) return false;
  if (key->name == name) return key->update_mode == UpdateMode::per_broker;
  // Listener-prefixed configs are per-broker, except for these limits, which may also be cluster-wide.
  return key->name != "max.connections" && key->name != "max.connection.creation.rate" &&
         key->name != "num.network.threads";
}

bool is_read_only(std::string_view name) {
  const auto* key = find_node_key(name);
  return key && key->name == name && key->update_mode == UpdateMode::read_only;
}

ConfigMap applicable_dynamic_values(const ConfigMap& stored, bool per_broker) {
  ConfigMap values = stored;
  std::erase_if(values, [&](const auto& entry) {
    const auto& [name, text] = entry;
    if (is_read_only(name) || (!per_broker && is_per_broker_only(name))) return true;
    const auto* key = find_node_key(name);
    return key && !parse_config_value(*key, text);
  });
  return values;
}

BrokerLayers broker_layers(const ConfigMap& static_config, const MetadataImage& image, int32_t node_id) {
  BrokerLayers layers{.static_config = &static_config,
                      .dynamic_default = applicable_dynamic_values(image.find_configs(ResourceType::broker, ""), false),
                      .dynamic_broker = applicable_dynamic_values(
                          image.find_configs(ResourceType::broker, fmt::format("{}", node_id)), true),
                      .effective = {}};
  layers.effective = effective_broker_config(static_config, layers.dynamic_default, layers.dynamic_broker);
  return layers;
}

std::vector<ConfigSynonymValue> config_synonyms(const BrokerLayers& layers, std::string_view key) {
  const auto names = broker_synonyms(key);
  std::vector<ConfigSynonymValue> synonyms;
  const auto add_layer = [&](const ConfigMap& layer, ConfigSource source) {
    for (const auto name : names)
      if (const auto* value = find_raw_value(layer, name)) synonyms.push_back({std::string(name), *value, source});
  };
  add_layer(layers.dynamic_broker, ConfigSource::dynamic_broker);
  add_layer(layers.dynamic_default, ConfigSource::dynamic_default_broker);
  add_layer(*layers.static_config, ConfigSource::static_broker);
  for (const auto name : names) {
    const auto* known = find_node_key(name);
    if (known && known->name == name && known->default_value)
      synonyms.push_back({std::string(name), std::string(*known->default_value), ConfigSource::default_config});
  }
  synonyms.erase(synonyms.begin(), std::ranges::find(synonyms, key, &ConfigSynonymValue::name));
  return synonyms;
}

}  // namespace moldau::metadata
