// The metadata snapshots in a store: their keys, and which part of the cluster's metadata they hold. Pure. See
// docs/internals/backup.md.
#pragma once

#include <optional>
#include <string>

#include "metadata/image.h"
#include "metadata/metadata_record.h"
#include "objects/object_store.h"

namespace moldau::tiers {

inline constexpr std::string_view snapshots_prefix = "moldau/metadata/";

// Later snapshots compare higher.
struct StoredSnapshot {
  int64_t generation = 0;  // of the owner that wrote it
  int64_t offset = 0;      // in that cluster's metadata log
  int64_t modified_ms = 0;
  uint32_t crc32c = 0;
  uint64_t size_bytes = 0;
  friend auto operator<=>(const StoredSnapshot&, const StoredSnapshot&) = default;

  [[nodiscard]] std::string key() const;
};
// The snapshots among `listed`, newest first.
[[nodiscard]] std::vector<StoredSnapshot> find_snapshots(const std::vector<objects::ObjectInfo>& listed);

// A snapshot holds some topic defaults of the broker that wrote it, as the configs of a broker with this name.
inline constexpr std::string_view topic_defaults_resource = "topic-defaults";
// The defaults that decide which records a topic keeps, by topic config. `broker` is an effective broker config.
[[nodiscard]] metadata::ConfigMap retention_defaults(const metadata::ConfigMap& broker);

// Whether a snapshot holds only the name of this config, and not its value.
[[nodiscard]] bool is_secret_config(metadata::ResourceType type, std::string_view name);

// `moldau restore --read-only` sets this config of __remote_log_metadata, where it has no other meaning. Unlike a
// broker's own setting, it cannot be forgotten, and it applies to brokers that join later.
inline constexpr std::string_view read_only_restore_config = "remote.log.copy.disable";
[[nodiscard]] bool is_restored_read_only(const metadata::MetadataImage& image);

// The same for images that differ only in what a restore does not need, such as leaders and replicas. Holds no secrets.
[[nodiscard]] Bytes encode_metadata_snapshot(const metadata::MetadataImage& image, const metadata::ConfigMap& broker);
[[nodiscard]] result<metadata::MetadataRecords, std::string> decode_metadata_snapshot(const StoredSnapshot& snapshot,
                                                                                      ByteView object);

}  // namespace moldau::tiers
