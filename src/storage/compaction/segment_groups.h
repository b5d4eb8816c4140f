// Groups adjacent segments for compaction to merge, within the segment and index size limits. Does no I/O. Kafka's
// equivalent is Cleaner.groupSegmentsBySize.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "base/ids.h"

namespace moldau::storage {

struct SegmentSizes {
  Offset base_offset;
  uint64_t size_bytes = 0;
  uint64_t offset_index_bytes = 0;
  uint64_t time_index_bytes = 0;
};

struct GroupLimits {
  uint64_t segment_bytes = 0;
  uint64_t index_bytes = 0;
  Offset first_uncleanable;  // exclusive upper bound on the last segment's offsets
};

// Returns the number of segments in each group. `segments` must be sorted by base offset.
[[nodiscard]] std::vector<size_t> group_segments(std::span<const SegmentSizes> segments, const GroupLimits& limits);

}  // namespace moldau::storage
