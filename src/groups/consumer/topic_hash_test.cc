#include "groups/consumer/topic_hash.h"

#include <gtest/gtest.h>

namespace moldau::groups {
namespace {

HashedTopic orders() {
  return {.id = Uuid::parse("0OuBfKKJIz_WpRjw3qujcQ").value(),
          .name = "orders0",
          .racks = {{"rack-a"}, {"rack-z"}, {"rack-a", "rack-b", "rack-z"}}};
}

TEST(TopicHash, matches_apache_kafka) {
  EXPECT_EQ(topic_hash(orders()), 1766492503500642077);
  EXPECT_EQ(group_hash({{"orders0", 1766492503500642077}}), 958222573481290807);
  EXPECT_EQ(group_hash({}), 0);
}

TEST(TopicHash, changes_with_racks_partition_count_and_topic_id) {
  HashedTopic other = orders();
  std::swap(other.racks[2][0], other.racks[2][2]);
  EXPECT_EQ(topic_hash(other), topic_hash(orders())) << "only the replica order changed";
  other.racks[2].push_back("rack-a");
  EXPECT_NE(topic_hash(other), topic_hash(orders()));
  other = orders();
  other.racks.emplace_back();
  EXPECT_NE(topic_hash(other), topic_hash(orders()));
  other = orders();
  ++other.id.least_significant;
  EXPECT_NE(topic_hash(other), topic_hash(orders()));
}

}  // namespace
}  // namespace moldau::groups
