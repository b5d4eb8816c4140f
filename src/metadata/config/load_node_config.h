// Loads a NodeConfig from a properties file and overrides: parses them, validates individual keys and cross-key
// constraints as Kafka does, and warns about configs that have no effect. No I/O: the caller reads the file, logs the
// warnings and exits on errors.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "metadata/config/config_map.h"
#include "metadata/config/node_config.h"

namespace moldau::metadata {

struct ConfigInput {
  std::optional<std::string> file_name;  // shown in messages; if unset, default_server_properties is loaded
  std::string_view file_bytes;
  std::vector<std::string> overrides;   // KEY=VALUE; they override the file, and the last one wins
  bool strict = false;                  // an unknown key is an error instead of a warning
  std::string host_name = "localhost";  // advertised for listeners that bind to all interfaces
};

struct LoadedConfig {
  NodeConfig node;
  ConfigMap static_config;            // all explicitly set keys, unparsed (STATIC_BROKER_CONFIG)
  std::vector<std::string> warnings;  // to be logged once at startup
};

// One message per validation error.
using ConfigErrors = std::vector<std::string>;

[[nodiscard]] result<LoadedConfig, ConfigErrors> load_node_config(const ConfigInput& input);

// The config used when there is no file: a combined broker and controller on 127.0.0.1:9092, data in ./moldau-data, and
// internal topics with replication factor 1.
extern const std::string_view default_server_properties;

}  // namespace moldau::metadata
