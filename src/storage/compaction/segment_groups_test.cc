#include "storage/compaction/segment_groups.h"

#include <gtest/gtest.h>

namespace moldau::storage {
namespace {

using Groups = std::vector<size_t>;

SegmentSizes segment(int64_t base, uint64_t size, uint64_t offset_index = 8, uint64_t time_index = 12) {
  return {Offset(base), size, offset_index, time_index};
}

TEST(SegmentGroups, respect_the_segment_size_limit) {
  const std::vector<SegmentSizes> segments{segment(0, 40), segment(10, 60), segment(20, 1), segment(30, 200),
                                           segment(40, 50)};
  EXPECT_EQ(group_segments(segments, {100, 1000, Offset(50)}), (Groups{2, 1, 1, 1}));
  EXPECT_EQ(group_segments(segments, {101, 1000, Offset(50)}), (Groups{3, 1, 1}));
  EXPECT_EQ(group_segments({}, {100, 1000, Offset(0)}), Groups{});
}

TEST(SegmentGroups, respect_the_index_size_limit) {
  const std::vector<SegmentSizes> by_offset{segment(0, 1, 16), segment(1, 1, 16), segment(2, 1, 16)};
  EXPECT_EQ(group_segments(by_offset, {1000, 40, Offset(3)}), (Groups{2, 1}));
  const std::vector<SegmentSizes> by_time{segment(0, 1, 8, 24), segment(1, 1, 8, 24), segment(2, 1, 8, 24)};
  EXPECT_EQ(group_segments(by_time, {1000, 50, Offset(3)}), (Groups{2, 1}));
}

// An index entry stores a 32-bit offset relative to the group's base offset.
TEST(SegmentGroups, avoid_index_offset_overflow) {
  constexpr int64_t max_delta = INT32_MAX;
  const std::vector<SegmentSizes> segments{segment(0, 1), segment(max_delta - 5, 1), segment(max_delta + 1, 1)};
  EXPECT_EQ(group_segments(segments, {1000, 1000, Offset(max_delta + 2)}), (Groups{2, 1}));
  const std::vector<SegmentSizes> last_fits{segment(0, 1), segment(max_delta - 5, 1)};
  EXPECT_EQ(group_segments(last_fits, {1000, 1000, Offset(max_delta + 1)}), Groups{2});
  EXPECT_EQ(group_segments(last_fits, {1000, 1000, Offset(max_delta + 2)}), (Groups{1, 1}));
}

// If empty segments were not merged across large offset gaps, one empty segment would remain for every 2^31 offsets.
TEST(SegmentGroups, include_empty_segments_at_any_offset_distance) {
  const std::vector<SegmentSizes> segments{segment(0, 0), segment(5'000'000'000, 0), segment(9'000'000'000, 7)};
  EXPECT_EQ(group_segments(segments, {1000, 1000, Offset(9'000'000'010)}), (Groups{2, 1}));
}

}  // namespace
}  // namespace moldau::storage
