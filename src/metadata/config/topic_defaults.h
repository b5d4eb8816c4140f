// Builds a TopicConfig from the broker-level defaults and a topic's overrides. Pure, thread-safe functions.
#pragma once

#include "metadata/config/config.h"
#include "metadata/config/topic_config.h"

namespace moldau::metadata {

// Returns the default for topic config `key` from the broker's effective config: the first broker synonym that is set,
// converted to the topic config's unit, or else the built-in default.
[[nodiscard]] ConfigValue topic_default_value(const ConfigKey& key, const ConfigMap& broker);

// Like topic_default_value, for an integer topic config identified by name.
[[nodiscard]] int64_t topic_default_integer(std::string_view key, const ConfigMap& broker);

// The configuration of a topic without overrides. `broker` is effective_broker_config().
[[nodiscard]] TopicConfig topic_defaults(const ConfigMap& broker);
[[nodiscard]] inline TopicConfig topic_defaults(const EffectiveConfig& broker) {
  return topic_defaults(broker.unparsed());
}

// Applies a topic's overrides to `defaults`. Unknown or invalid overrides (from a newer release, for example) are
// ignored; those set through alter_configs are always valid.
[[nodiscard]] TopicConfig topic_config(const TopicConfig& defaults, const Config& overrides);
[[nodiscard]] inline TopicConfig topic_config(const TopicConfig& defaults, const ConfigMap& overrides) {
  return topic_config(defaults, Config(ConfigTable::topic, overrides));
}

}  // namespace moldau::metadata
