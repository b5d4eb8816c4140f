// SegmentMap holds a log's segments by base offset. This header adds the common lookups. Kafka: LogSegments.
//
// Owned by the log and used on the log's shard. Modifying the map requires the log's mutex. Readers must hold on to the
// SegmentPtr, because the map can change at any suspension point.
#pragma once

#include <map>
#include <vector>

#include "storage/segment/segment.h"

namespace moldau::storage {

using SegmentMap = std::map<Offset, SegmentPtr>;

// Returns the segment with the greatest base offset <= `offset`, or null if there is none.
[[nodiscard]] SegmentPtr floor_segment(const SegmentMap& segments, Offset offset);
// Returns the segment with the smallest base offset > `base_offset`, or null if there is none.
[[nodiscard]] SegmentPtr higher_segment(const SegmentMap& segments, Offset base_offset);
// Returns the segments that may contain offsets in [from, to), in ascending order.
[[nodiscard]] std::vector<SegmentPtr> segments_between(const SegmentMap& segments, Offset from, Offset to);
[[nodiscard]] std::vector<SegmentPtr> all_segments(const SegmentMap& segments);
// Whether the map still contains this exact segment object. Compaction may have replaced it.
[[nodiscard]] bool contains_segment(const SegmentMap& segments, const SegmentPtr& segment);

}  // namespace moldau::storage
