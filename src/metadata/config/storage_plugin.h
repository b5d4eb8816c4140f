// Reads the keys that Apache Kafka passes on to its tiered storage plugins: `rsm.config.*` for Aiven's storage plugin,
// and `rlmm.config.*` for the metadata topic. Pure, thread-safe functions. Messages never quote a value that could be a
// secret.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "metadata/config/config_key.h"
#include "metadata/config/tiering_config.h"

namespace moldau::metadata {

// Returns `effective` for a plugin key that Moldau reads, `none` for one that only tunes the Java code, and null for
// any other key. `config` need not be validated.
[[nodiscard]] std::optional<Support> plugin_key_support(const ConfigMap& config, std::string_view name);

// Returns the store that the keys of the storage plugin describe. Adds an error for each key that is invalid or
// missing, or that selects a feature which Moldau lacks.
[[nodiscard]] RemoteStoreConfig read_plugin_store(const ConfigMap& config, std::vector<std::string>& errors);

// Reads the partition count, replication factor and minimum ISR of __remote_log_metadata into `tiering`.
void read_metadata_topic(const ConfigMap& config, TieringConfig& tiering, std::vector<std::string>& errors);

}  // namespace moldau::metadata
