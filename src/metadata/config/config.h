// Config: the settings of one node, topic, group or metrics subscription, parsed once and typed by schema/configs.
//
//   const bool is_enabled = config.get<"unclean.leader.election.enable">();
//
// Immutable, and so thread-safe. Unknown and invalid entries, such as a newer release's, count as not set.
#pragma once

#include "metadata/config/config_map.h"
#include "metadata/config/config_tables.h"

namespace moldau::metadata {

class Config {
 public:
  // ConfigTable::broker stands for all keys of a node.
  Config(ConfigTable table, ConfigMap unparsed);

  // Null unless the key is set.
  template <KeyName name>
  [[nodiscard]] std::optional<ValueOf<name>> find() const {
    const ConfigValue* value = find(name.view());
    return value == nullptr ? std::nullopt : std::optional(as_type<name>(*value));
  }
  // The key's value, or else its default. A null default gives zero, or an empty string or list.
  template <KeyName name>
  [[nodiscard]] ValueOf<name> get() const {
    const ConfigValue* value = find(name.view());
    return as_type<name>(value != nullptr ? *value : default_config_value(*key_of(name.view())));
  }
  // For a key whose name is computed.
  [[nodiscard]] const ConfigValue* find(std::string_view name) const;

  // The text as it was given, only for code that stores, validates, describes or merges it (tools/layers/check).
  [[nodiscard]] const ConfigMap& unparsed() const { return unparsed_; }
  friend bool operator==(const Config& a, const Config& b) { return a.unparsed_ == b.unparsed_; }

 private:
  [[nodiscard]] const ConfigKey* key_of(std::string_view name) const;

  ConfigTable table_;
  ConfigMap unparsed_;
  std::vector<std::pair<std::string_view, ConfigValue>> values_;  // sorted by name
};

// A node's configuration with the dynamic settings applied. Code that supports dynamic reconfiguration takes this type,
// which tools/check_config_readers.py relies on.
struct EffectiveConfig : Config {
  explicit EffectiveConfig(ConfigMap merged) : Config(ConfigTable::broker, std::move(merged)) {}
};

}  // namespace moldau::metadata
