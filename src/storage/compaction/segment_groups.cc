#include "storage/compaction/segment_groups.h"

#include <limits>

namespace moldau::storage {

std::vector<size_t> group_segments(std::span<const SegmentSizes> segments, const GroupLimits& limits) {
  std::vector<size_t> groups;
  size_t index = 0;
  while (index < segments.size()) {
    const size_t first = index;
    SegmentSizes group_total = segments[index++];
    for (; index < segments.size(); ++index) {
      const SegmentSizes& next = segments[index];
      if (group_total.size_bytes + next.size_bytes > limits.segment_bytes) break;
      if (group_total.offset_index_bytes + next.offset_index_bytes > limits.index_bytes) break;
      if (group_total.time_index_bytes + next.time_index_bytes > limits.index_bytes) break;
      // Indexes store 32-bit offsets relative to the group's base offset. An empty segment has no index entries, so it
      // cannot cause an overflow.
      const Offset end = index + 1 < segments.size() ? segments[index + 1].base_offset : limits.first_uncleanable;
      const bool overflows_index = end - 1 - group_total.base_offset > std::numeric_limits<int32_t>::max();
      if (next.size_bytes > 0 && overflows_index) break;
      group_total.size_bytes += next.size_bytes;
      group_total.offset_index_bytes += next.offset_index_bytes;
      group_total.time_index_bytes += next.time_index_bytes;
    }
    groups.push_back(index - first);
  }
  return groups;
}

}  // namespace moldau::storage
