#include "storage/compaction/segment_groups.h"

#include <limits>

namespace moldau::storage {

std::vector<size_t> group_segments(std::span<const SegmentSizes> segments, const GroupLimits& limits) {
  std::vector<size_t> groups;
  size_t at = 0;
  while (at < segments.size()) {
    const size_t first = at;
    SegmentSizes sum = segments[at++];
    for (; at < segments.size(); ++at) {
      const SegmentSizes& next = segments[at];
      if (sum.size_bytes + next.size_bytes > limits.segment_bytes) break;
      if (sum.offset_index_bytes + next.offset_index_bytes > limits.index_bytes) break;
      if (sum.time_index_bytes + next.time_index_bytes > limits.index_bytes) break;
      // Indexes store 32-bit offsets relative to the group's base offset. An empty segment has no index entries, so it
      // cannot cause an overflow.
      const Offset end = at + 1 < segments.size() ? segments[at + 1].base_offset : limits.first_uncleanable;
      const bool overflows_index = end - 1 - sum.base_offset > std::numeric_limits<int32_t>::max();
      if (next.size_bytes > 0 && overflows_index) break;
      sum.size_bytes += next.size_bytes;
      sum.offset_index_bytes += next.offset_index_bytes;
      sum.time_index_bytes += next.time_index_bytes;
    }
    groups.push_back(at - first);
  }
  return groups;
}

}  // namespace moldau::storage
