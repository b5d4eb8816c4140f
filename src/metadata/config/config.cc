#include "metadata/config/config.h"

namespace moldau::metadata {

Config::Config(ConfigTable table, ConfigMap unparsed) : table_(table), unparsed_(std::move(unparsed)) {
  for (const auto& [name, text] : unparsed_)
    if (const ConfigKey* key = key_of(name))
      if (auto value = parse_config_value(*key, text)) values_.emplace_back(key->name, *std::move(value));
}

const ConfigKey* Config::key_of(std::string_view name) const {
  const ConfigKey* key = find_config_key(table_, name);
  if (key != nullptr || table_ != ConfigTable::broker) return key;
  return find_config_key(name.starts_with("moldau.") ? ConfigTable::moldau : ConfigTable::broker_dynamic, name);
}

const ConfigValue* Config::find(std::string_view name) const {
  const auto found = std::ranges::lower_bound(values_, name, {}, [](const auto& entry) { return entry.first; });
  return found != values_.end() && found->first == name ? &found->second : nullptr;
}

}  // namespace moldau::metadata
