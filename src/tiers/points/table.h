// Table: where a restore point has the records of each partition. Plain data and pure functions. See
// docs/internals/backup.md.
#pragma once

#include <map>
#include <memory>

#include "tiers/points/point.h"

namespace moldau::tiers {

// The whole batches of an offset range, within a pack.
struct Extent {
  Offset from;
  Offset to;  // exclusive
  Uuid pack;  // zero if compaction has left no batch in the range
  uint32_t position = 0;
  uint32_t size_bytes = 0;
  uint32_t crc32c = 0;
  friend bool operator==(const Extent&, const Extent&) = default;
};

// A remote segment, whose manifest and batches have the checksums.
struct SegmentRef {
  Uuid id;
  Offset base_offset;
  Offset end_offset;  // exclusive; the next segment takes over here
  uint32_t size_bytes = 0;
  friend bool operator==(const SegmentRef&, const SegmentRef&) = default;
};

// The segments, and then the extents, hold the offsets from `log_start` to `end`. The first of each may begin earlier.
struct PartitionBackup {
  Offset log_start{0};
  Offset end{0};
  std::vector<EpochEntry> epochs;
  std::vector<SegmentRef> segments;
  std::vector<Extent> extents;
  std::vector<ProducerId> committing;  // a restore commits the open transactions of these, and aborts the others
  int64_t last_batch_crc = -1;         // tells apart logs that have the same epochs; -1 if unknown
  int64_t compacted_bytes = 0;         // the size of the leader's log if it is compacted, to notice a cleaning
  friend bool operator==(const PartitionBackup&, const PartitionBackup&) = default;

  [[nodiscard]] Offset segments_end() const { return segments.empty() ? log_start : segments.back().end_offset; }
  [[nodiscard]] History history() const;
  [[nodiscard]] uint64_t extent_bytes() const;
};
using PartitionBackupPtr = std::shared_ptr<const PartitionBackup>;

struct Pack {
  uint32_t size_bytes = 0;
  int64_t written_ms = 0;
  friend bool operator==(const Pack&, const Pack&) = default;
};

// An object or segment that only earlier points refer to.
struct Retired {
  int64_t last_sequence = 0;  // of those points
  bool is_segment = false;
  friend bool operator==(const Retired&, const Retired&) = default;
};

struct Table {
  std::map<PartitionId, PartitionBackupPtr> partitions;  // without those that never had a record
  std::map<Uuid, Pack> packs;                            // those of the extents
  std::map<Uuid, Retired> retired;

  // An empty one for a partition that is not in the table.
  [[nodiscard]] const PartitionBackup& find(const PartitionId& partition) const;
};

// Drops the packs of `after` that have no extent left. Retires them, and the segments that only `before` has.
// `last_sequence` is that of the point of `before`.
void retire_unused(const Table& before, int64_t last_sequence, Table& after);

// The object that turns `before` into `after`. It omits which retired objects have been deleted.
[[nodiscard]] Bytes encode_table_changes(const Table& before, const Table& after);
// Fails if the object is malformed, or does not follow `table`, which is then unusable.
[[nodiscard]] result<void, std::string> apply_table_changes(ByteView object, Table& table);

}  // namespace moldau::tiers
