// Tests for KIP-848 consumer groups: joining, reconciliation, leaving, and the responses that clients receive.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "groups/consumer_client_for_test.h"
#include "groups/test_clients.h"

namespace moldau::groups {
namespace {

using protocol::ConsumerGroupDescribeRequest;
using protocol::ConsumerGroupDescribeResponse;
using ::testing::HasSubstr;

ConsumerGroupDescribeResponse::DescribedGroup describe_consumers(TestWorld& world, const std::string& group = "g") {
  ConsumerGroupDescribeRequest request;
  request.group_ids = {group};
  return world.ask<ConsumerGroupDescribeResponse>(request, 1).groups.at(0);
}

struct ConsumerGroupTest : ::testing::Test {
  ConsumerGroupTest() { t = world.put_topic("t", 6); }

  TestWorld world;
  Uuid t;
  ConsumerClient a{world, "a"};
  ConsumerClient b{world, "b"};
};

TEST_F(ConsumerGroupTest, first_member_gets_all_partitions_immediately) {
  const auto response = a.beat();
  EXPECT_EQ(response.error_code, ErrorCode::none);
  EXPECT_EQ(response.member_id, "a");
  EXPECT_EQ(response.heartbeat_interval_ms, 5'000);
  EXPECT_EQ(a.epoch, 2);
  EXPECT_EQ(a.owned.size(), 6u);
  EXPECT_EQ(describe_consumers(world).group_state, "Stable");
  EXPECT_FALSE(a.beat().assignment) << "nothing has changed";
}

TEST_F(ConsumerGroupTest, second_member_gets_partitions_only_after_the_first_revokes_them) {
  a.beat();
  world.advance(1'000);
  b.beat();
  EXPECT_EQ(b.owned.size(), 0u);
  EXPECT_EQ(describe_consumers(world).group_state, "Reconciling");

  const auto revocation = a.beat();
  EXPECT_EQ(revocation.member_epoch, 2) << "the epoch advances only after the revocation";
  EXPECT_EQ(a.owned.size(), 3u);
  b.beat();
  EXPECT_EQ(b.owned.size(), 0u) << "a has not acknowledged the revocation yet";
  a.beat();
  EXPECT_EQ(a.epoch, 3);
  b.beat();
  EXPECT_EQ(b.owned.size(), 3u);
  EXPECT_EQ(describe_consumers(world).group_state, "Stable");
}

TEST_F(ConsumerGroupTest, members_that_join_within_the_interval_are_assigned_together) {
  a.beat();
  b.beat();
  EXPECT_EQ(describe_consumers(world).group_state, "Assigning");
  world.advance(1'000);
  b.beat();
  EXPECT_EQ(describe_consumers(world).assignment_epoch, 3);
}

TEST_F(ConsumerGroupTest, partitions_of_a_leaving_member_are_reassigned) {
  a.beat();
  beat_on(world, {&a, &b});
  const auto left = b.leave();
  EXPECT_EQ(left.error_code, ErrorCode::none);
  EXPECT_EQ(left.member_epoch, -1);
  beat_on(world, {&a});
  EXPECT_EQ(a.owned.size(), 6u);
  a.leave();
  EXPECT_EQ(describe_consumers(world).group_state, "Empty");
}

TEST_F(ConsumerGroupTest, member_is_removed_on_session_timeout) {
  beat_on(world, {&a, &b});
  for (int i = 0; i < 9; ++i) {
    world.advance(5'000);
    a.beat();
  }
  beat_on(world, {&a}, 2);
  EXPECT_EQ(a.owned.size(), 6u);
  EXPECT_EQ(b.beat().error_code, ErrorCode::unknown_member_id);
}

TEST_F(ConsumerGroupTest, member_that_fails_to_revoke_is_removed_on_rebalance_timeout) {
  a.rebalance_timeout_ms = 20'000;
  a.beat();
  world.advance(1'000);
  b.beat();
  auto stubborn = a.request();
  for (int i = 0; i < 5; ++i) {
    world.ask<ConsumerClient::Response>(ConsumerHeartbeat{stubborn}, 1);
    b.beat();
    world.advance(5'000);
  }
  beat_on(world, {&b}, 2);
  EXPECT_EQ(b.owned.size(), 6u);
  EXPECT_EQ(a.beat().error_code, ErrorCode::unknown_member_id);
}

TEST_F(ConsumerGroupTest, previous_epoch_is_accepted_after_a_lost_response) {
  a.beat();
  world.advance(1'000);
  b.beat();
  a.beat();
  const auto confirmation = a.request();
  a.beat();
  EXPECT_EQ(a.epoch, 3);
  const auto repeated = world.ask<ConsumerClient::Response>(ConsumerHeartbeat{confirmation}, 1);
  EXPECT_EQ(repeated.error_code, ErrorCode::none);
  EXPECT_EQ(repeated.member_epoch, 3);
}

TEST_F(ConsumerGroupTest, a_wrong_epoch_fences_the_member) {
  a.beat();
  a.epoch = 7;
  const auto response = a.beat();
  EXPECT_EQ(response.error_code, ErrorCode::fenced_member_epoch);
  EXPECT_THAT(*response.error_message, HasSubstr("greater member epoch (7)"));
  a.beat();
  EXPECT_EQ(a.owned.size(), 6u) << "it may rejoin with epoch 0";
}

TEST_F(ConsumerGroupTest, new_partitions_and_topics_are_assigned) {
  a.topics = {"t", "later"};
  a.beat();
  EXPECT_EQ(a.owned.size(), 6u);
  world.put_topic("t", 8);
  world.put_topic("later", 2);
  beat_on(world, {&a}, 2);
  EXPECT_EQ(a.owned.size(), 10u);
  world.delete_topic("t");
  beat_on(world, {&a}, 2);
  EXPECT_EQ(a.owned.size(), 2u);
}

TEST_F(ConsumerGroupTest, regex_subscription_picks_up_new_topics) {
  world.put_topic("orders-eu", 1);
  a.topics = {};
  a.regex = "orders-.*";
  a.beat();
  EXPECT_EQ(a.owned.size(), 1u);
  world.put_topic("orders-us", 2);
  beat_on(world, {&a}, 2);
  EXPECT_EQ(a.owned.size(), 3u);
}

TEST_F(ConsumerGroupTest, rejoining_static_member_keeps_its_assignment) {
  a.instance_id = "one";
  b.instance_id = "two";
  beat_on(world, {&a, &b});
  const auto owned = b.owned;
  b.leave(-2);
  beat_on(world, {&a}, 3);
  EXPECT_EQ(a.owned.size(), 3u) << "the partitions stay reserved for the static member";
  ConsumerClient again{world, "b-2"};
  again.instance_id = "two";
  again.beat();
  EXPECT_EQ(again.owned, owned);
  EXPECT_EQ(b.beat().error_code, ErrorCode::unreleased_instance_id) << "while the instance id is in use";
}

TEST_F(ConsumerGroupTest, uses_the_preferred_server_assignor) {
  a.assignor = "range";
  a.beat();
  EXPECT_EQ(describe_consumers(world).assignor_name, "range");
  b.assignor = "best";
  const auto refused = b.beat();
  EXPECT_EQ(refused.error_code, ErrorCode::unsupported_assignor);
  EXPECT_THAT(*refused.error_message, HasSubstr("uniform, range"));
}

TEST_F(ConsumerGroupTest, invalid_requests_are_rejected_with_an_error_message) {
  const auto refusal = [this](auto change) {
    auto request = a.request();
    change(request);
    const auto response = world.ask<ConsumerClient::Response>(ConsumerHeartbeat{request}, 1);
    EXPECT_EQ(response.error_code, ErrorCode::invalid_request);
    return *response.error_message;
  };
  EXPECT_THAT(refusal([](auto& request) { request.member_id = ""; }), HasSubstr("MemberId"));
  EXPECT_THAT(refusal([](auto& request) { request.group_id = ""; }), HasSubstr("GroupId"));
  EXPECT_THAT(refusal([](auto& request) { request.instance_id = ""; }), HasSubstr("InstanceId"));
  EXPECT_THAT(refusal([](auto& request) { request.rack_id = ""; }), HasSubstr("RackId"));
  EXPECT_THAT(refusal([](auto& request) { request.rebalance_timeout_ms = -1; }), HasSubstr("RebalanceTimeoutMs"));
  EXPECT_THAT(refusal([](auto& request) { request.topic_partitions.reset(); }), HasSubstr("TopicPartitions"));
  EXPECT_THAT(refusal([](auto& request) { request.subscribed_topic_names.reset(); }), HasSubstr("SubscribedTopic"));
  EXPECT_THAT(refusal([](auto& request) { request.member_epoch = -3; }), HasSubstr("MemberEpoch"));
}

TEST_F(ConsumerGroupTest, full_group_rejects_new_members) {
  GroupConfig config;
  config.consumer.max_size = 1;
  TestWorld small(config);
  small.put_topic("t", 1);
  ConsumerClient first{small, "first"};
  ConsumerClient second{small, "second"};
  first.beat();
  EXPECT_EQ(second.beat().error_code, ErrorCode::group_max_size_reached);
  EXPECT_EQ(first.beat().error_code, ErrorCode::none);
}

TEST_F(ConsumerGroupTest, rebalance_resumes_after_a_restart) {
  a.beat();
  world.advance(1'000);
  b.beat();
  a.beat();
  const std::string before = world.shard().durable_state();
  world.restart();
  EXPECT_EQ(world.shard().durable_state(), before);
  beat_on(world, {&a, &b}, 3);
  EXPECT_EQ(a.owned.size(), 3u);
  EXPECT_EQ(b.owned.size(), 3u);
}

TEST_F(ConsumerGroupTest, failed_append_rolls_back_the_group) {
  a.beat();
  world.advance(1'000);
  const std::string before = world.shard().durable_state();
  world.hold();
  const ReplyToken joining = b.send();
  const ReplyToken revoking = a.send();
  EXPECT_FALSE(world.answered(joining)) << "uncommitted changes must not be visible to clients";
  world.fail(ErrorCode::not_enough_replicas);
  EXPECT_EQ(world.answer<ConsumerClient::Response>(joining).error_code, ErrorCode::coordinator_not_available);
  EXPECT_EQ(world.answer<ConsumerClient::Response>(revoking).error_code, ErrorCode::coordinator_not_available);
  EXPECT_EQ(world.shard().durable_state(), before);
  world.release();
  beat_on(world, {&a, &b}, 3);
  EXPECT_EQ(b.owned.size(), 3u);
}

TEST_F(ConsumerGroupTest, accepts_offset_commits_only_from_the_partition_owner) {
  a.beat();
  const auto commit = [this](const ConsumerClient& client, int32_t epoch, int32_t partition) {
    OffsetCommitRequest request;
    request.group_id = "g";
    request.member_id = client.id;
    request.generation_id_or_member_epoch = epoch;
    auto& topic = request.topics.emplace_back();
    topic.name = "t";
    topic.partitions.emplace_back().partition_index = partition;
    return world.ask<OffsetCommitResponse>(request, 9).topics[0].partitions[0].error_code;
  };
  EXPECT_EQ(commit(a, 2, 0), ErrorCode::none);
  EXPECT_EQ(commit(a, 9, 0), ErrorCode::stale_member_epoch);
  EXPECT_EQ(commit(b, 2, 0), ErrorCode::unknown_member_id);
  beat_on(world, {&a, &b});
  ASSERT_EQ(a.epoch, 3);
  const int32_t kept = a.owned.begin()->second;
  const int32_t moved = b.owned.begin()->second;
  EXPECT_EQ(commit(a, 2, kept), ErrorCode::none) << "the epoch is stale, but the member still owns the partition";
  EXPECT_EQ(commit(a, 2, moved), ErrorCode::stale_member_epoch);
}

TEST_F(ConsumerGroupTest, supports_list_groups_and_delete_groups) {
  a.beat();
  const auto listed = world.ask<protocol::ListGroupsResponse>(GroupPage(), 5).groups;
  ASSERT_EQ(listed.size(), 1u);
  EXPECT_EQ(listed[0].group_type, "consumer");
  EXPECT_EQ(listed[0].group_state, "Stable");
  protocol::DeleteGroupsRequest request;
  request.groups_names = {"g"};
  const auto deleted = [&] { return world.ask<protocol::DeleteGroupsResponse>(request, 2).results[0].error_code; };
  EXPECT_EQ(deleted(), ErrorCode::non_empty_group);
  a.leave();
  EXPECT_EQ(deleted(), ErrorCode::none);
  world.restart();
  EXPECT_EQ(world.shard().durable_state(), "");
  EXPECT_EQ(describe_consumers(world).error_code, ErrorCode::group_id_not_found);
}

}  // namespace
}  // namespace moldau::groups
