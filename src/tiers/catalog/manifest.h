// The `.rsm-manifest` and `.indexes` objects of a remote segment, in the format of Aiven's storage plugin. See
// docs/internals/tiered-storage.md.
#pragma once

#include <array>
#include <optional>
#include <string>

#include "base/result.h"
#include "storage/log/tiering.h"
#include "tiers/catalog/remote_segment.h"

namespace moldau::tiers {

inline constexpr uint64_t max_manifest_bytes = 4 << 20;
inline constexpr uint64_t max_indexes_bytes = 256 << 20;

struct Manifest {
  struct IndexRange {
    uint32_t position = 0;
    uint32_t size_bytes = 0;
  };
  RemoteSegment segment;
  // Within `.indexes`: the offset index, time index, producer snapshot, leader epochs and transaction index.
  std::array<IndexRange, 5> indexes;
  // Only Moldau writes these.
  std::optional<uint32_t> indexes_crc32c;
  bool is_dense = false;  // the offsets have no gaps

  [[nodiscard]] uint64_t indexes_size_bytes() const;
};

struct EncodedIndexes {
  Bytes indexes;
  Bytes manifest;
};
[[nodiscard]] EncodedIndexes encode_indexes(const RemoteSegment& segment, const storage::SegmentIndexFiles& files,
                                            bool is_dense);

// Fails for a malformed manifest, and names the plugin's features that are not supported.
[[nodiscard]] result<Manifest, std::string> decode_manifest(ByteView json);
// Whether the manifest has a higher version. Our checksum omits that field, so if it matches, the version is damaged.
[[nodiscard]] bool is_manifest_too_new(ByteView json);
// Fails if `indexes` does not have the size and checksum that the manifest states.
[[nodiscard]] result<storage::SegmentIndexFiles, std::string> decode_indexes(const Manifest& manifest,
                                                                             ByteView indexes);

}  // namespace moldau::tiers
