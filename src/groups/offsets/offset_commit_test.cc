#include <gtest/gtest.h>

#include <limits>

#include "groups/test_clients.h"

namespace moldau::groups {
namespace {

TEST(OffsetCommit, non_member_commit_creates_a_simple_group) {
  TestWorld world;
  Member simple{world};
  simple.group = "simple";
  EXPECT_EQ(simple.commit("t", 3, 42), ErrorCode::none);
  EXPECT_EQ(committed(world, "simple", "t", 3), 42);
  EXPECT_EQ(committed(world, "simple", "t", 4), -1);
  world.restart();
  EXPECT_EQ(committed(world, "simple", "t", 3), 42);
  EXPECT_TRUE(world.shard().stats().groups.contains({"classic", "Empty"}));
}

TEST(OffsetCommit, the_last_commit_wins) {
  TestWorld world;
  Member simple{world};
  for (int64_t offset : {5, 9, 7}) simple.commit("t", 0, offset);
  EXPECT_EQ(committed(world, "g", "t", 0), 7);
  world.restart();
  EXPECT_EQ(committed(world, "g", "t", 0), 7);
}

TEST(OffsetCommit, is_visible_to_offset_fetch_only_after_replication) {
  TestWorld world;
  Member simple{world};
  simple.commit("t", 0, 1);
  world.hold();
  const auto token = world.send(simple.commit_request("t", 0, 2), 9);
  EXPECT_FALSE(world.has_response(token));
  EXPECT_EQ(committed(world, "g", "t", 0), 1);
  // A read with require_stable waits for commits in flight.
  const auto stable = world.send(fetch_request("g", "t", {0}, true), 8);
  EXPECT_FALSE(world.has_response(stable));
  world.commit();
  EXPECT_TRUE(world.has_response(token));
  EXPECT_EQ(world.take_response<FetchedGroup>(stable).topics[0].partitions[0].committed_offset, 2);
  EXPECT_EQ(committed(world, "g", "t", 0), 2);
}

TEST(OffsetCommit, failed_append_has_no_effect) {
  TestWorld world;
  Member simple{world};
  simple.commit("t", 0, 1);
  world.hold();
  const auto failed_token = world.send(simple.commit_request("t", 0, 2), 9);
  world.fail(ErrorCode::message_too_large);
  EXPECT_EQ(world.take_response<OffsetCommitResponse>(failed_token).topics[0].partitions[0].error_code,
            ErrorCode::unknown_server_error);
  EXPECT_EQ(committed(world, "g", "t", 0), 1);
  EXPECT_EQ(committed(world, "g", "t", 0, true), 1);
}

TEST(OffsetCommit, failed_append_also_fails_later_commits) {
  TestWorld world;
  Member simple{world}, other{.world = world, .group = "new"};
  simple.commit("t", 0, 1);
  world.hold();
  const auto first = world.send(simple.commit_request("t", 0, 2), 9);
  const auto second = world.send(simple.commit_request("t", 0, 3), 9);
  const auto third = world.send(other.commit_request("t", 0, 4), 9);
  const auto error_of = [&](ReplyToken token) {
    return world.take_response<OffsetCommitResponse>(token).topics[0].partitions[0].error_code;
  };
  world.fail(ErrorCode::kafka_storage_error);
  EXPECT_EQ(error_of(first), ErrorCode::not_coordinator);
  EXPECT_EQ(error_of(second), ErrorCode::coordinator_not_available) << "the error must be retriable";
  EXPECT_EQ(error_of(third), ErrorCode::coordinator_not_available);
  EXPECT_EQ(committed(world, "g", "t", 0, true), 1);
  EXPECT_EQ(world.shard().stats().offsets, 1u);
  EXPECT_TRUE(world.shard().stats().groups.contains({"classic", "Empty"}));
}

TEST(OffsetCommit, can_take_effect_after_a_replication_timeout) {
  TestWorld world;
  Member simple{world};
  world.hold();
  const auto token = world.send(simple.commit_request("t", 0, 2), 9);
  world.time_out();
  EXPECT_EQ(world.take_response<OffsetCommitResponse>(token).topics[0].partitions[0].error_code,
            ErrorCode::coordinator_not_available);
  EXPECT_EQ(committed(world, "g", "t", 0), -1);
  world.commit();
  EXPECT_EQ(committed(world, "g", "t", 0), 2);
}

TEST(OffsetCommit, validates_member_id_and_generation) {
  TestWorld world;
  Member a{world};
  stabilize(world, {&a});
  EXPECT_EQ(a.commit("t", 0, 1), ErrorCode::none);
  Member other = a;
  other.generation = 0;
  EXPECT_EQ(other.commit("t", 0, 2), ErrorCode::illegal_generation);
  other.generation = a.generation;
  other.id = "nobody";
  EXPECT_EQ(other.commit("t", 0, 2), ErrorCode::unknown_member_id);
  other.id = "";
  other.generation = -1;
  EXPECT_EQ(other.commit("t", 0, 2), ErrorCode::unknown_member_id);  // non-members cannot commit to a non-empty group
  EXPECT_EQ(committed(world, "g", "t", 0), 1);
}

TEST(OffsetCommit, unknown_group_error_depends_on_the_version) {
  TestWorld world;
  Member a{world};
  a.generation = 5;
  a.id = "a";
  EXPECT_EQ(a.commit("t", 0, 1, 8), ErrorCode::illegal_generation);
  EXPECT_EQ(a.commit("t", 0, 1, 9), ErrorCode::group_id_not_found);
}

TEST(OffsetCommit, accepted_in_preparing_rebalance_but_not_in_completing_rebalance) {
  TestWorld world;
  Member a{world}, b{world};
  stabilize(world, {&a});
  b.join();
  EXPECT_EQ(a.commit("t", 0, 1), ErrorCode::none);  // PreparingRebalance: commits of the old generation are still valid
  a.join();
  a.take_join_response();
  EXPECT_EQ(a.commit("t", 0, 2), ErrorCode::rebalance_in_progress);  // CompletingRebalance
  EXPECT_EQ(committed(world, "g", "t", 0), 1);
}

TEST(OffsetCommit, metadata_limit_counts_utf16_code_units) {
  TestWorld world(GroupConfig{.offset_metadata_max_length = 4});
  Member simple{world};
  auto request = simple.commit_request("t", 0, 1);
  request.topics[0].partitions[0].committed_metadata = "\xC3\xA9\xC3\xA9\xC3\xA9\xC3\xA9";  // 8 bytes, 4 characters
  auto second = request.topics[0].partitions[0];
  second.partition_index = 1;
  second.committed_metadata = "12345";
  request.topics[0].partitions.push_back(second);
  const auto response = world.round_trip<OffsetCommitResponse>(request, 9);
  EXPECT_EQ(response.topics[0].partitions[0].error_code, ErrorCode::none);
  EXPECT_EQ(response.topics[0].partitions[1].error_code, ErrorCode::offset_metadata_too_large);
  EXPECT_EQ(committed(world, "g", "t", 0), 1);
  EXPECT_EQ(committed(world, "g", "t", 1), -1);
}

TEST(OffsetCommit, response_includes_topic_name_and_id) {
  TestWorld world;
  Member simple{world};
  auto request = simple.commit_request("t", 0, 1);
  request.topics[0].topic_id = Uuid{1, 2};
  const auto response = world.round_trip<OffsetCommitResponse>(request, 10);
  EXPECT_EQ(response.topics[0].name, "t");
  EXPECT_EQ(response.topics[0].topic_id, (Uuid{1, 2}));
}

TEST(OffsetCommit, keeps_leader_epoch_and_metadata) {
  TestWorld world;
  Member simple{world};
  auto request = simple.commit_request("t", 0, 1);
  request.topics[0].partitions[0].committed_leader_epoch = 7;
  request.topics[0].partitions[0].committed_metadata = "note";
  world.send(request, 9);
  world.restart();
  const auto fetched = world.round_trip<FetchedGroup>(fetch_request("g", "t", {0}), 8).topics[0].partitions[0];
  EXPECT_EQ(fetched.committed_leader_epoch, 7);
  EXPECT_EQ(fetched.metadata, "note");
}

TEST(OffsetCommit, an_extreme_retention_time_is_harmless) {
  TestWorld world;
  Member simple{world};
  auto request = simple.commit_request("t", 0, 1);
  request.retention_time_ms =
      std::numeric_limits<int64_t>::max();  // as in Java, the expiry time overflows into the past
  EXPECT_EQ(world.round_trip<OffsetCommitResponse>(request, 2).topics[0].partitions[0].error_code, ErrorCode::none);
  EXPECT_EQ(committed(world, "g", "t", 0), 1);
  world.advance(600'000);
  EXPECT_EQ(committed(world, "g", "t", 0), -1);
}

TEST(OffsetCommit, offsets_are_isolated_between_groups) {
  TestWorld world;
  std::vector<Member> members;
  for (int i = 0; i < 50; ++i) members.push_back(Member{.world = world, .group = "group-" + std::to_string(i)});
  for (Member& member : members) {
    member.session_timeout_ms = 600'000;
    stabilize(world, {&member});
  }
  for (int i = 0; i < 50; ++i)
    EXPECT_EQ(members[static_cast<std::size_t>(i)].commit("t", i % 3, 1'000 + i), ErrorCode::none);
  world.restart();
  for (int i = 0; i < 50; ++i) {
    EXPECT_EQ(committed(world, "group-" + std::to_string(i), "t", i % 3), 1'000 + i);
    EXPECT_EQ(committed(world, "group-" + std::to_string(i), "t", (i + 1) % 3), -1);
  }
}

}  // namespace
}  // namespace moldau::groups
