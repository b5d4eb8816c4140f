#include "client/groups/range_assignor.h"

#include <gmock/gmock.h>

namespace moldau::client {
namespace {

using ::testing::IsEmpty;
using Partitions = std::vector<TopicPartition>;

Subscriber member(std::string id, std::vector<std::string> topics, std::optional<std::string> instance_id = {}) {
  return {.member_id = std::move(id), .instance_id = std::move(instance_id), .topics = std::move(topics)};
}

TEST(RangeAssignor, gives_first_members_the_larger_ranges) {
  const auto assignment = assign_ranges({member("b", {"t"}), member("c", {"t"}), member("a", {"t"})}, {{"t", 7}});
  EXPECT_EQ(assignment.at("a"), (Partitions{{"t", 0}, {"t", 1}, {"t", 2}}));
  EXPECT_EQ(assignment.at("b"), (Partitions{{"t", 3}, {"t", 4}}));
  EXPECT_EQ(assignment.at("c"), (Partitions{{"t", 5}, {"t", 6}}));
}

TEST(RangeAssignor, surplus_members_get_no_partitions) {
  const auto assignment = assign_ranges({member("a", {"t"}), member("b", {"t"})}, {{"t", 1}});
  EXPECT_EQ(assignment.at("a"), (Partitions{{"t", 0}}));
  EXPECT_THAT(assignment.at("b"), IsEmpty());
}

TEST(RangeAssignor, splits_each_topic_among_its_subscribers) {
  const auto assignment = assign_ranges({member("a", {"s", "t"}), member("b", {"t", "gone"})}, {{"s", 2}, {"t", 2}});
  EXPECT_EQ(assignment.at("a"), (Partitions{{"s", 0}, {"s", 1}, {"t", 0}}));
  EXPECT_EQ(assignment.at("b"), (Partitions{{"t", 1}}));
}

TEST(RangeAssignor, orders_static_members_before_dynamic_members) {
  const auto assignment = assign_ranges({member("a", {"t"}), member("z", {"t"}, "one")}, {{"t", 3}});
  EXPECT_EQ(assignment.at("z"), (Partitions{{"t", 0}, {"t", 1}}));
  EXPECT_EQ(assignment.at("a"), (Partitions{{"t", 2}}));
}

}  // namespace
}  // namespace moldau::client
