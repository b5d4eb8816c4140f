#include <gtest/gtest.h>

#include "groups/test_clients.h"

namespace moldau::groups {
namespace {

ErrorCode error_of_stable_fetch(TestWorld& world, int32_t partition = 0) {
  return world.round_trip<FetchedGroup>(fetch_request("g", "t", {partition}, true), 8)
      .topics[0]
      .partitions[0]
      .error_code;
}

TEST(TxnOffsetCommit, takes_effect_with_the_commit_marker) {
  TestWorld world;
  Member simple{world};
  simple.commit("t", 0, 1);
  EXPECT_EQ(commit_in_transaction(simple, 100, "t", 0, 5), ErrorCode::none);
  EXPECT_EQ(commit_in_transaction(simple, 100, "t", 0, 6), ErrorCode::none);
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(committed(world, "g", "t", 0), 1);
    EXPECT_EQ(error_of_stable_fetch(world), ErrorCode::unstable_offset_commit);
    world.restart();
  }
  EXPECT_EQ(end_transaction(world, 100, true), ErrorCode::none);
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(committed(world, "g", "t", 0, true), 6);
    world.restart();
  }
}

TEST(TxnOffsetCommit, is_discarded_by_the_abort_marker) {
  TestWorld world;
  Member simple{world};
  simple.commit("t", 0, 1);
  commit_in_transaction(simple, 100, "t", 0, 5);
  commit_in_transaction(simple, 200, "t", 0, 7);
  EXPECT_EQ(end_transaction(world, 100, false), ErrorCode::none);
  EXPECT_EQ(error_of_stable_fetch(world), ErrorCode::unstable_offset_commit) << "the other transaction is still open";
  end_transaction(world, 200, false);
  EXPECT_EQ(committed(world, "g", "t", 0, true), 1);
}

TEST(TxnOffsetCommit, failed_append_has_no_effect) {
  TestWorld world;
  Member simple{world};
  commit_in_transaction(simple, 100, "t", 0, 5);
  const std::string before = world.shard().durable_state();
  world.hold();
  TransactionalCommit commit;
  commit.request.group_id = "g";
  commit.request.producer_id = 100;
  auto& topic = commit.request.topics.emplace_back();
  topic.name = "t";
  for (const int32_t partition : {0, 1, 0}) topic.partitions.emplace_back().partition_index = partition;
  const auto commit_token = world.send(commit, 5);
  const auto marker_token = world.send(marker(100, true), 1);
  world.fail(ErrorCode::invalid_producer_epoch);
  const auto partitions = world.take_response<protocol::TxnOffsetCommitResponse>(commit_token).topics[0].partitions;
  EXPECT_EQ(partitions.size(), 3u);
  for (const auto& partition : partitions) EXPECT_EQ(partition.error_code, ErrorCode::invalid_producer_epoch);
  EXPECT_EQ(world.take_response<WriteMarkerResult>(marker_token).error_code, ErrorCode::coordinator_not_available);
  EXPECT_EQ(world.shard().durable_state(), before);
}

// Clients treat INVALID_PRODUCER_EPOCH in any other response as fatal.
TEST(TxnOffsetCommit, the_error_of_a_fenced_producer_reaches_no_other_client) {
  TestWorld world;
  world.hold();
  TransactionalCommit commit;
  commit.request.group_id = "g";
  commit.request.producer_id = 100;
  commit.request.topics = {{.name = "t", .partitions = {{.partition_index = 0}}}};
  world.send(commit, 5);
  const auto waiter = world.send(protocol::OffsetDeleteRequest{.group_id = "g"}, 0);
  const auto joiner = world.send(Member{world}.join_request(), 3);  // of the group that the commit has created
  world.fail(ErrorCode::invalid_producer_epoch);
  EXPECT_EQ(world.take_response<protocol::OffsetDeleteResponse>(waiter).error_code,
            ErrorCode::coordinator_not_available);
  EXPECT_EQ(world.take_response<protocol::JoinGroupResponse>(joiner).error_code, ErrorCode::coordinator_not_available);
}

TEST(TxnOffsetCommit, a_marker_takes_effect_once_it_is_committed) {
  TestWorld world;
  Member simple{world};
  commit_in_transaction(simple, 100, "t", 0, 5);
  world.hold();
  const auto marker_token = world.send(marker(100, true), 1);
  EXPECT_FALSE(world.has_response(marker_token));
  EXPECT_EQ(committed(world, "g", "t", 0), -1);
  world.commit();
  EXPECT_EQ(world.take_response<WriteMarkerResult>(marker_token).error_code, ErrorCode::none);
  EXPECT_EQ(committed(world, "g", "t", 0), 5);
}

TEST(TxnOffsetCommit, validates_member_id_instance_id_and_generation) {
  TestWorld world;
  Member a{world};
  a.instance_id = "i";
  stabilize(world, {&a});
  EXPECT_EQ(commit_in_transaction(a, 100, "t", 0, 1), ErrorCode::none);
  Member other = a;
  other.generation = 0;
  EXPECT_EQ(commit_in_transaction(other, 100, "t", 0, 1), ErrorCode::illegal_generation);
  other.generation = a.generation;
  other.id = "nobody";
  EXPECT_EQ(commit_in_transaction(other, 100, "t", 0, 1), ErrorCode::fenced_instance_id);
  other.instance_id.reset();
  EXPECT_EQ(commit_in_transaction(other, 100, "t", 0, 1), ErrorCode::unknown_member_id);
}

// Clients that predate KIP-447 send no member id or generation.
TEST(TxnOffsetCommit, accepts_a_commit_without_member_id_in_a_non_empty_group) {
  TestWorld world;
  Member a{world}, non_member{world};
  stabilize(world, {&a});
  EXPECT_EQ(commit_in_transaction(non_member, 100, "t", 0, 1), ErrorCode::none);
  non_member.generation = 3;
  non_member.group = "unknown";
  EXPECT_EQ(commit_in_transaction(non_member, 100, "t", 0, 1), ErrorCode::illegal_generation);
}

TEST(TxnOffsetCommit, is_accepted_during_a_rebalance) {
  TestWorld world;
  Member a{world};
  stabilize(world, {&a});
  a.join();
  a.take_join_response();
  EXPECT_EQ(a.commit("t", 0, 1), ErrorCode::rebalance_in_progress);
  EXPECT_EQ(commit_in_transaction(a, 100, "t", 0, 1), ErrorCode::none);
}

}  // namespace
}  // namespace moldau::groups
