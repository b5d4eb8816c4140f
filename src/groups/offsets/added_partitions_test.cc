#include <gtest/gtest.h>

#include "groups/test_clients.h"

namespace moldau::groups {
namespace {

struct AddedPartitions : ::testing::Test {
  TestWorld world{{.reads_added_partitions_from_start = true}};
  Member member{world};

  // The member subscribes to "t" while it has two partitions.
  void subscribe() {
    world.put_topic("t", 2);
    stabilize(world, {&member});
    EXPECT_EQ(committed(world, "g", "t", 1), -1);
  }
  std::vector<int64_t> all_offsets() {
    OffsetFetchGroup request;
    request.group.group_id = "g";
    request.group.topics.reset();
    std::vector<int64_t> offsets;
    for (const auto& topic : world.round_trip<FetchedGroup>(request, 8).topics)
      for (const auto& partition : topic.partitions)
        offsets.insert(offsets.end(), {partition.partition_index, partition.committed_offset});
    return offsets;
  }
};

TEST_F(AddedPartitions, start_at_zero_until_the_group_commits) {
  subscribe();
  EXPECT_EQ(all_offsets(), std::vector<int64_t>{});
  world.put_topic("t", 4);
  EXPECT_EQ(committed(world, "g", "t", 1), -1);
  EXPECT_EQ(committed(world, "g", "t", 2), 0);
  member.commit("t", 3, 7);
  EXPECT_EQ(all_offsets(), (std::vector<int64_t>{2, 0, 3, 7}));
}

TEST_F(AddedPartitions, need_neither_the_group_nor_the_same_coordinator) {
  subscribe();
  member.commit("t", 0, 5);
  member.leave();
  world.advance(3'600'000);
  world.put_topic("t", 3);
  world.restart();
  EXPECT_EQ(committed(world, "g", "t", 2), 0);
}

TEST_F(AddedPartitions, the_count_is_committed_before_a_member_has_a_position) {
  world.put_topic("t", 2);
  stabilize(world, {&member});
  world.hold();
  const ReplyToken token = world.send(fetch_request("g", "t", {0}), 8);
  EXPECT_FALSE(world.has_response(token));
  world.release();
  EXPECT_TRUE(world.has_response(token));
}

TEST_F(AddedPartitions, do_not_affect_manual_assignment_or_a_recreated_topic) {
  world.put_topic("t", 2);
  member.commit("t", 0, 5);
  world.put_topic("t", 3);
  EXPECT_EQ(committed(world, "g", "t", 2), -1);
  stabilize(world, {&member});
  EXPECT_EQ(committed(world, "g", "t", 2), -1) << "it subscribed later";
  world.delete_topic("t");
  world.put_topic("t", 5);
  EXPECT_EQ(committed(world, "g", "t", 4), -1);
}

TEST_F(AddedPartitions, do_not_return_to_zero_when_their_offsets_expire) {
  subscribe();
  world.put_topic("t", 3);
  member.commit("t", 2, 9);
  member.leave();
  world.advance(8 * 86'400'000LL);
  EXPECT_EQ(committed(world, "g", "t", 2), -1);
  EXPECT_EQ(world.shard().stats().offsets, 0u);
  EXPECT_TRUE(world.shard().stats().groups.empty());
}

TEST_F(AddedPartitions, outlast_a_stop_even_if_the_topic_has_no_offsets) {
  world.put_topic("busy", 1);
  member.protocols = {{"range", subscription({"busy", "t"})}};
  subscribe();
  member.commit("busy", 0, 5);
  member.leave();
  world.advance(5 * 86'400'000LL);
  world.put_topic("t", 3);
  EXPECT_EQ(committed(world, "g", "t", 2), 0);
  world.advance(3 * 86'400'000LL);
  EXPECT_EQ(world.shard().stats().offsets, 0u);
}

TEST_F(AddedPartitions, outlast_the_absence_of_the_only_subscriber) {
  TestWorld brief{{.offsets_retention_ms = 70'000,
                   .offsets_retention_check_interval_ms = 1000,
                   .reads_added_partitions_from_start = true}};
  brief.put_topic("t", 1);
  Member reader{brief};
  const auto run_for = [&](int seconds) {
    for (int i = 0; i < seconds; ++i) {
      brief.advance(1000);
      reader.heartbeat();
    }
  };
  stabilize(brief, {&reader});
  EXPECT_EQ(committed(brief, "g", "t", 0), -1);
  run_for(200);
  reader.protocols = {{"range", subscription({"other"})}};
  stabilize(brief, {&reader});
  brief.put_topic("t", 2);
  run_for(50);
  EXPECT_EQ(committed(brief, "g", "t", 1), 0);
  run_for(30);
  EXPECT_EQ(committed(brief, "g", "t", 1), -1) << "the group has left the topic";
}

TEST_F(AddedPartitions, keep_their_start_when_another_offset_is_deleted) {
  subscribe();
  member.commit("t", 0, 5);
  member.leave();
  world.put_topic("t", 3);
  for (const int32_t partition : {0, 2}) {
    OffsetDeleteRequest request;
    request.group_id = "g";
    request.topics.push_back({.name = "t", .partitions = {{.partition_index = partition}}});
    world.round_trip<OffsetDeleteResponse>(request, 0);
    EXPECT_EQ(committed(world, "g", "t", 2), partition == 0 ? 0 : -1);
  }
}

TEST_F(AddedPartitions, do_not_keep_a_group_that_has_never_committed) {
  subscribe();
  member.leave();
  world.advance(600'000);
  EXPECT_TRUE(world.shard().stats().groups.empty());
}

}  // namespace
}  // namespace moldau::groups
