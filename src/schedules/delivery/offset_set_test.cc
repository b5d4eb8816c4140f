#include "schedules/delivery/offset_set.h"

#include <gtest/gtest.h>

#include <random>
#include <set>

namespace moldau::delivery {
namespace {

std::set<int64_t> members_of(const OffsetSet& set) {
  std::set<int64_t> members;
  for (OffsetSet::Cursor range = set.ranges(); range; range.next())
    for (int64_t offset = range->first; offset < range->end; ++offset) members.insert(offset);
  return members;
}

TEST(OffsetSet, matches_std_set_model) {
  std::mt19937 random(1);
  for (const int ranges : {0, 1, 2, 3, 10, 100, 3'000}) {
    OffsetSet sets[2];
    std::set<int64_t> models[2];
    for (int i = 0; i < 2 * ranges; ++i) {
      const auto first = static_cast<int64_t>(random() % static_cast<unsigned>(4 * ranges));
      const int64_t end = first + static_cast<int64_t>(random() % 5);
      sets[i % 2].add({first, end});
      for (int64_t offset = first; offset < end; ++offset) models[i % 2].insert(offset);
    }
    EXPECT_EQ(members_of(OffsetSet::decode(sets[0].encoded()).value()), models[0]);
    EXPECT_EQ(sets[0].count(), std::ssize(models[0]));
    for (const int64_t offset : models[1]) models[0].erase(offset);
    EXPECT_EQ(members_of(sets[0].without(sets[1])), models[0]);
  }
}

TEST(OffsetSet, consecutive_offsets_coalesce_into_one_range) {
  OffsetSet set;
  for (int64_t offset = 100'000; offset > 0; --offset) set.add({offset, offset + 1});
  EXPECT_EQ(set.encoded().size(), 4);
}

TEST(OffsetSet, rejects_non_canonical_encodings) {
  EXPECT_TRUE(OffsetSet::decode(as_bytes("\x01\x01")));
  EXPECT_FALSE(OffsetSet::decode(as_bytes("\x01\x01\x01")));
  EXPECT_FALSE(OffsetSet::decode(as_bytes("\xff\xff\xff\xff\xff\xff\xff\xff\x7f\x01"))) << "beyond INT64_MAX";
}

}  // namespace
}  // namespace moldau::delivery
