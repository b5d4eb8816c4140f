// The tiered storage settings of a node (KIP-405) that are fixed at startup. Plain data, read from Moldau's
// moldau.remote.* keys, or from the keys that Apache Kafka takes for Aiven's storage plugin (rsm.config.*).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "metadata/config/config_map.h"

namespace moldau::metadata {

// Brokers that may write to a store register with this feature, which is never finalized. Its highest level is 2 if
// they make backups, and otherwise 1.
inline constexpr std::string_view store_feature = "moldau.store";

// Where the objects are: in `directory` if it is set, and otherwise in an S3 bucket.
struct RemoteStoreConfig {
  std::string directory;
  std::string bucket;
  std::string prefix;                 // prepended to every key as it is; usually empty or ending in '/'
  std::string endpoint;               // http(s)://HOST[:PORT]; empty: Amazon S3
  std::string region;                 // empty: from the environment
  std::optional<bool> is_path_style;  // null: true if `endpoint` is set
  std::string access_key_id;          // empty: the usual chain of credentials
  std::string secret_access_key;
  std::string trusted_certificates_path;  // PEM; empty: the system trust store
  friend bool operator==(const RemoteStoreConfig&, const RemoteStoreConfig&) = default;
};

struct TieringConfig {
  std::optional<RemoteStoreConfig> store;     // null: tiered storage is off
  bool is_read_only = false;                  // moldau.remote.read.only: never write to the store
  int64_t cache_bytes = 2LL << 30;            // moldau.remote.cache.bytes
  int64_t backup_interval_ms = 60'000;        // moldau.remote.backup.interval.ms; 0: off
  int64_t backup_retention_ms = 604'800'000;  // moldau.remote.backup.retention.ms
  int64_t task_interval_ms = 30'000;          // remote.log.manager.task.interval.ms
  // rlmm.config.remote.log.metadata.topic.*; null: 3 and 2, or less in a smaller cluster
  int32_t metadata_partitions = 50;
  std::optional<int16_t> metadata_replication_factor;
  std::optional<int16_t> metadata_min_isr;
};

// Reads the settings from a node's static config. Fails with one message per invalid or unsupported setting.
[[nodiscard]] result<TieringConfig, std::vector<std::string>> tiering_config(const ConfigMap& static_config);

// Parses `s3://BUCKET/PREFIX/` or a directory path into the first three fields.
[[nodiscard]] result<RemoteStoreConfig, std::string> parse_store_location(std::string_view location);

}  // namespace moldau::metadata
