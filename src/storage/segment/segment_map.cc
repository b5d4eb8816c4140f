#include "storage/segment/segment_map.h"

namespace moldau::storage {

SegmentPtr floor_segment(const SegmentMap& segments, Offset offset) {
  const auto above = segments.upper_bound(offset);
  return above == segments.begin() ? nullptr : std::prev(above)->second;
}

SegmentPtr higher_segment(const SegmentMap& segments, Offset base_offset) {
  const auto above = segments.upper_bound(base_offset);
  return above == segments.end() ? nullptr : above->second;
}

std::vector<SegmentPtr> segments_between(const SegmentMap& segments, Offset from, Offset to) {
  std::vector<SegmentPtr> found;
  auto it = segments.upper_bound(from);
  if (it != segments.begin()) --it;
  for (; it != segments.end() && it->first < to; ++it) found.push_back(it->second);
  return found;
}

std::vector<SegmentPtr> all_segments(const SegmentMap& segments) {
  std::vector<SegmentPtr> found;
  found.reserve(segments.size());
  for (const auto& [base, segment] : segments) found.push_back(segment);
  return found;
}

bool contains_segment(const SegmentMap& segments, const SegmentPtr& segment) {
  const auto it = segments.find(segment->base_offset());
  return it != segments.end() && it->second == segment;
}

}  // namespace moldau::storage
