// SegmentMap: what a reader needs to know about a remote segment before it reads any records. Built from the segment's
// indexes, of which it keeps only a small part. Immutable.
//
// A segment is downloaded in blocks of whole batches. Each block starts at the first offset index entry that is at
// least `block_bytes` after the start of the previous one.
#pragma once

#include <span>
#include <vector>

#include "storage/segment/transaction_index.h"
#include "tiers/catalog/manifest.h"

namespace moldau::tiers {

// The batch at `position` starts at or before `offset`, and all earlier batches end before `offset`.
struct IndexPoint {
  Offset offset;
  uint32_t position = 0;
};

struct BlockBounds {
  std::vector<IndexPoint> points;  // the start of the block, then places to resume after corruption
  uint32_t end_position = 0;
  Offset offset_limit;                           // exclusive
  int64_t max_earlier_timestamp_ms = INT64_MIN;  // an upper bound for the records of all earlier blocks

  [[nodiscard]] uint32_t position() const { return points.front().position; }
  [[nodiscard]] uint32_t size_bytes() const { return end_position - position(); }
};

struct SegmentMap {
  std::vector<BlockBounds> blocks;  // none for an empty segment
  std::vector<storage::AbortedTransaction> aborted;
  // The first offset of the earliest transaction that is open at the end of the segment, or else that end.
  Offset first_unstable_offset;
  bool is_dense = false;

  // Fails if the transaction index is malformed. Other indexes are used as far as they are plausible.
  [[nodiscard]] static result<SegmentMap, std::string> build(const Manifest& manifest,
                                                             const storage::SegmentIndexFiles& files,
                                                             uint32_t block_bytes);
  // The first block that may hold a record at or after `offset`, or at or after `timestamp_ms`.
  [[nodiscard]] size_t block_of(Offset offset) const;
  [[nodiscard]] size_t block_of_timestamp(int64_t timestamp_ms) const;
  [[nodiscard]] size_t memory_bytes() const;
};

}  // namespace moldau::tiers
