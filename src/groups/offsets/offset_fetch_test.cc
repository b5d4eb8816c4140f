#include <gtest/gtest.h>

#include "groups/offsets/offset_fetch_versions.h"
#include "groups/test_clients.h"

namespace moldau::groups {
namespace {

TEST(OffsetFetch, a_missing_offset_is_not_an_error) {
  TestWorld world;
  const auto response = world.round_trip<FetchedGroup>(fetch_request("nobody", "t", {0}), 1);
  EXPECT_EQ(response.error_code, ErrorCode::none);
  const auto& partition = response.topics[0].partitions[0];
  EXPECT_EQ(partition.committed_offset, -1);
  EXPECT_EQ(partition.committed_leader_epoch, -1);
  EXPECT_EQ(partition.metadata, "");
  EXPECT_EQ(partition.error_code, ErrorCode::none);
}

TEST(OffsetFetch, null_topic_list_fetches_all_offsets) {
  TestWorld world;
  Member simple{world};
  simple.commit("b", 1, 11);
  simple.commit("a", 2, 22);
  simple.commit("a", 0, 20);
  OffsetFetchGroup request;
  request.group.group_id = "g";
  request.group.topics.reset();
  const auto response = world.round_trip<FetchedGroup>(request, 8);
  ASSERT_EQ(response.topics.size(), 2u);
  EXPECT_EQ(response.topics[0].name, "a");
  ASSERT_EQ(response.topics[0].partitions.size(), 2u);
  EXPECT_EQ(response.topics[0].partitions[0].committed_offset, 20);
  EXPECT_EQ(response.topics[1].partitions[0].committed_offset, 11);
  request.group.topics.emplace();  // an empty list requests nothing
  EXPECT_TRUE(world.round_trip<FetchedGroup>(request, 8).topics.empty());
}

TEST(OffsetFetch, ignores_offsets_with_a_different_topic_id) {
  TestWorld world;
  Member simple{world};
  auto commit = simple.commit_request("t", 0, 1);
  commit.topics[0].topic_id = Uuid{1, 1};
  world.send(commit, 10);
  auto fetch = fetch_request("g", "t", {0});
  fetch.group.topics->front().topic_id = Uuid{2, 2};
  EXPECT_EQ(world.round_trip<FetchedGroup>(fetch, 10).topics[0].partitions[0].committed_offset, -1);
  fetch.group.topics->front().topic_id = Uuid{1, 1};
  const auto response = world.round_trip<FetchedGroup>(fetch, 10);
  EXPECT_EQ(response.topics[0].partitions[0].committed_offset, 1);
  EXPECT_EQ(response.topics[0].topic_id, (Uuid{1, 1}));
}

TEST(OffsetFetch, all_versions_convert_to_the_same_form) {
  protocol::OffsetFetchRequest legacy;
  legacy.group_id = "g";
  legacy.topics.emplace();
  auto& topic = legacy.topics->emplace_back();
  topic.name = "t";
  topic.partition_indexes = {0, 1};
  legacy.require_stable = true;
  const auto groups = offset_fetch_groups(legacy, 7);
  ASSERT_EQ(groups.size(), 1u);
  EXPECT_EQ(groups[0].group.group_id, "g");
  EXPECT_EQ(groups[0].group.topics->front().partition_indexes, (std::vector<int32_t>{0, 1}));
  EXPECT_TRUE(groups[0].require_stable);
  legacy.topics.reset();
  EXPECT_FALSE(offset_fetch_groups(legacy, 2)[0].group.topics.has_value());

  protocol::OffsetFetchRequest batched;
  batched.groups.resize(3);
  EXPECT_EQ(offset_fetch_groups(batched, 8).size(), 3u);

  FetchedGroup group_response;
  group_response.error_code = ErrorCode::not_coordinator;
  EXPECT_EQ(offset_fetch_response({group_response}, 2).error_code, ErrorCode::not_coordinator);
  EXPECT_EQ(offset_fetch_response({group_response, group_response}, 8).groups.size(), 2u);
}

TEST(OffsetDelete, removes_offsets_of_unsubscribed_topics) {
  TestWorld world;
  Member a{world};
  stabilize(world, {&a});
  a.commit("t", 0, 1);
  a.commit("old", 0, 2);
  OffsetDeleteRequest request;
  request.group_id = "g";
  for (const char* name : {"t", "old", "never"}) {
    auto& topic = request.topics.emplace_back();
    topic.name = name;
    topic.partitions.emplace_back().partition_index = 0;
  }
  const auto response = world.round_trip<OffsetDeleteResponse>(request, 0);
  EXPECT_EQ(response.error_code, ErrorCode::none);
  EXPECT_EQ(response.topics[0].partitions[0].error_code, ErrorCode::group_subscribed_to_topic);
  EXPECT_EQ(response.topics[1].partitions[0].error_code, ErrorCode::none);
  EXPECT_EQ(response.topics[2].partitions[0].error_code, ErrorCode::none);
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(committed(world, "g", "t", 0), 1);
    EXPECT_EQ(committed(world, "g", "old", 0), -1);
    world.restart();
  }
}

TEST(OffsetDelete, rejects_invalid_requests_like_kafka) {
  TestWorld world;
  OffsetDeleteRequest request;
  EXPECT_EQ(world.round_trip<OffsetDeleteResponse>(request, 0).error_code, ErrorCode::invalid_group_id);
  request.group_id = "nobody";
  EXPECT_EQ(world.round_trip<OffsetDeleteResponse>(request, 0).error_code, ErrorCode::group_id_not_found);
  Member worker{world};
  worker.protocol_type = "connect";
  stabilize(world, {&worker});
  request.group_id = "g";
  EXPECT_EQ(world.round_trip<OffsetDeleteResponse>(request, 0).error_code, ErrorCode::non_empty_group);
  worker.leave();
  EXPECT_EQ(world.round_trip<OffsetDeleteResponse>(request, 0).error_code, ErrorCode::none);
}

TEST(OffsetDelete, treats_all_topics_as_subscribed_if_the_subscription_is_unreadable) {
  TestWorld world;
  Member custom{world};
  custom.protocols = {{"RoundRobinAssigner", to_bytes("\x01")}};
  stabilize(world, {&custom});
  custom.commit("t", 0, 1);
  OffsetDeleteRequest request;
  request.group_id = "g";
  auto& topic = request.topics.emplace_back();
  topic.name = "other";
  topic.partitions.emplace_back().partition_index = 0;
  EXPECT_EQ(world.round_trip<OffsetDeleteResponse>(request, 0).topics[0].partitions[0].error_code,
            ErrorCode::group_subscribed_to_topic);
}

TEST(OffsetFetch, does_not_wait_for_a_commit_that_has_timed_out) {
  TestWorld world;
  world.hold();
  world.send(Member{world}.commit_request("t", 0, 1), 9);
  world.time_out();
  EXPECT_EQ(world.round_trip<FetchedGroup>(fetch_request("g", "t", {0}, true), 8).error_code,
            ErrorCode::coordinator_not_available);
}

}  // namespace
}  // namespace moldau::groups
