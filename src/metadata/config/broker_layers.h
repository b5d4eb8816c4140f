// The layers of a broker's configuration (KIP-226): static, dynamic cluster-wide defaults, and dynamic per-broker
// values. Built from an image on demand; plain data, not thread-safe.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "metadata/config/config_map.h"
#include "metadata/image.h"

namespace moldau::metadata {

// The source of a config value, with the codes used in DescribeConfigsResponse.
enum class ConfigSource : int8_t {
  unknown = 0,
  topic = 1,
  dynamic_broker = 2,
  dynamic_default_broker = 3,
  static_broker = 4,
  default_config = 5,
  dynamic_broker_logger = 6,
  client_metrics = 7,
  group = 8,
};

struct BrokerLayers {
  const ConfigMap* static_config;  // the config that the node was started with
  ConfigMap dynamic_default;       // cluster-wide; filtered by applicable_dynamic_values()
  ConfigMap dynamic_broker;        // per-broker; filtered by applicable_dynamic_values()
  ConfigMap effective;             // the three layers merged by precedence
};

[[nodiscard]] BrokerLayers broker_layers(const ConfigMap& static_config, const MetadataImage& image, int32_t node_id);

// Returns the stored dynamic configs that a broker applies. Drops read-only keys, per-broker keys in the cluster-wide
// defaults, and invalid values.
[[nodiscard]] ConfigMap applicable_dynamic_values(const ConfigMap& stored, bool per_broker);

struct ConfigSynonymValue {
  std::string name;
  std::string value;
  ConfigSource source;
};

// Returns the synonyms of a broker config, with their values and sources, in order of precedence. As in Kafka, the list
// starts at the first entry for `key` itself, and is empty if `key` has neither a value nor a default.
[[nodiscard]] std::vector<ConfigSynonymValue> config_synonyms(const BrokerLayers& layers, std::string_view key);

// Whether a config can be set only per broker and not cluster-wide, such as listener and security configs.
[[nodiscard]] bool is_per_broker_only(std::string_view name);
// Whether a config can be set only statically. Unknown keys may be set dynamically.
[[nodiscard]] bool is_read_only(std::string_view name);

}  // namespace moldau::metadata
