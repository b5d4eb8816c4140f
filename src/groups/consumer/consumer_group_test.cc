// Tests for KIP-848 consumer groups: joining, reconciliation, leaving, and the responses that clients receive.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "groups/consumer/consumer_client_for_test.h"
#include "groups/test_clients.h"

namespace moldau::groups {
namespace {

using protocol::ConsumerGroupDescribeRequest;
using protocol::ConsumerGroupDescribeResponse;
using ::testing::HasSubstr;

ConsumerGroupDescribeResponse::DescribedGroup describe_consumers(TestWorld& world, const std::string& group = "g") {
  ConsumerGroupDescribeRequest request;
  request.group_ids = {group};
  return world.round_trip<ConsumerGroupDescribeResponse>(request, 1).groups.at(0);
}

struct ConsumerGroupTest : ::testing::Test {
  ConsumerGroupTest() { t = world.put_topic("t", 6); }

  TestWorld world;
  Uuid t;
  ConsumerClient a{world, "a"};
  ConsumerClient b{world, "b"};
};

TEST_F(ConsumerGroupTest, first_member_gets_all_partitions_immediately) {
  const auto response = a.heartbeat();
  EXPECT_EQ(response.error_code, ErrorCode::none);
  EXPECT_EQ(response.member_id, "a");
  EXPECT_EQ(response.heartbeat_interval_ms, 5'000);
  EXPECT_EQ(a.epoch, 2);
  EXPECT_EQ(a.owned.size(), 6u);
  EXPECT_EQ(describe_consumers(world).group_state, "Stable");
  EXPECT_FALSE(a.heartbeat().assignment) << "an unchanged assignment must not be resent";
}

TEST_F(ConsumerGroupTest, second_member_gets_partitions_only_after_the_first_revokes_them) {
  a.heartbeat();
  world.advance(1'000);
  b.heartbeat();
  EXPECT_EQ(b.owned.size(), 0u);
  EXPECT_EQ(describe_consumers(world).group_state, "Reconciling");

  const auto revocation = a.heartbeat();
  EXPECT_EQ(revocation.member_epoch, 2) << "the epoch advances only after the revocation";
  EXPECT_EQ(a.owned.size(), 3u);
  b.heartbeat();
  EXPECT_EQ(b.owned.size(), 0u) << "member a has not acknowledged the revocation yet";
  a.heartbeat();
  EXPECT_EQ(a.epoch, 3);
  b.heartbeat();
  EXPECT_EQ(b.owned.size(), 3u);
  EXPECT_EQ(describe_consumers(world).group_state, "Stable");
}

TEST_F(ConsumerGroupTest, members_that_join_within_the_assignment_interval_are_assigned_together) {
  a.heartbeat();
  b.heartbeat();
  EXPECT_EQ(describe_consumers(world).group_state, "Assigning");
  world.advance(1'000);
  b.heartbeat();
  EXPECT_EQ(describe_consumers(world).assignment_epoch, 3);
}

TEST_F(ConsumerGroupTest, partitions_of_a_leaving_member_are_reassigned) {
  a.heartbeat();
  run_heartbeats(world, {&a, &b});
  const auto leave_response = b.leave();
  EXPECT_EQ(leave_response.error_code, ErrorCode::none);
  EXPECT_EQ(leave_response.member_epoch, -1);
  run_heartbeats(world, {&a});
  EXPECT_EQ(a.owned.size(), 6u);
  a.leave();
  EXPECT_EQ(describe_consumers(world).group_state, "Empty");
}

TEST_F(ConsumerGroupTest, member_is_removed_on_session_timeout) {
  run_heartbeats(world, {&a, &b});
  for (int i = 0; i < 9; ++i) {
    world.advance(5'000);
    a.heartbeat();
  }
  run_heartbeats(world, {&a}, 2);
  EXPECT_EQ(a.owned.size(), 6u);
  EXPECT_EQ(b.heartbeat().error_code, ErrorCode::unknown_member_id);
}

TEST_F(ConsumerGroupTest, member_that_fails_to_revoke_is_removed_on_rebalance_timeout) {
  a.rebalance_timeout_ms = 20'000;
  a.heartbeat();
  world.advance(1'000);
  b.heartbeat();
  auto non_revoking_request = a.request();
  for (int i = 0; i < 5; ++i) {
    world.round_trip<ConsumerClient::Response>(ConsumerHeartbeat{non_revoking_request}, 1);
    b.heartbeat();
    world.advance(5'000);
  }
  run_heartbeats(world, {&b}, 2);
  EXPECT_EQ(b.owned.size(), 6u);
  EXPECT_EQ(a.heartbeat().error_code, ErrorCode::unknown_member_id);
}

TEST_F(ConsumerGroupTest, previous_epoch_is_accepted_after_a_lost_response) {
  a.heartbeat();
  world.advance(1'000);
  b.heartbeat();
  a.heartbeat();
  const auto ack_request = a.request();
  a.heartbeat();
  EXPECT_EQ(a.epoch, 3);
  const auto retry_response = world.round_trip<ConsumerClient::Response>(ConsumerHeartbeat{ack_request}, 1);
  EXPECT_EQ(retry_response.error_code, ErrorCode::none);
  EXPECT_EQ(retry_response.member_epoch, 3);
}

TEST_F(ConsumerGroupTest, a_wrong_epoch_fences_the_member) {
  a.heartbeat();
  a.epoch = 7;
  const auto response = a.heartbeat();
  EXPECT_EQ(response.error_code, ErrorCode::fenced_member_epoch);
  EXPECT_THAT(*response.error_message, HasSubstr("greater member epoch (7)"));
  a.heartbeat();
  EXPECT_EQ(a.owned.size(), 6u) << "a fenced member may rejoin with epoch 0";
}

TEST_F(ConsumerGroupTest, new_partitions_and_topics_are_assigned) {
  a.topics = {"t", "later"};
  a.heartbeat();
  EXPECT_EQ(a.owned.size(), 6u);
  world.put_topic("t", 8);
  world.put_topic("later", 2);
  run_heartbeats(world, {&a}, 2);
  EXPECT_EQ(a.owned.size(), 10u);
  world.delete_topic("t");
  run_heartbeats(world, {&a}, 2);
  EXPECT_EQ(a.owned.size(), 2u);
}

TEST_F(ConsumerGroupTest, regex_subscription_picks_up_new_topics) {
  world.put_topic("orders-eu", 1);
  a.topics = {};
  a.regex = "orders-.*";
  a.heartbeat();
  EXPECT_EQ(a.owned.size(), 1u);
  world.put_topic("orders-us", 2);
  run_heartbeats(world, {&a}, 2);
  EXPECT_EQ(a.owned.size(), 3u);
}

TEST_F(ConsumerGroupTest, rejoining_static_member_keeps_its_assignment) {
  a.instance_id = "one";
  b.instance_id = "two";
  run_heartbeats(world, {&a, &b});
  const auto owned = b.owned;
  b.leave(-2);
  run_heartbeats(world, {&a}, 3);
  EXPECT_EQ(a.owned.size(), 3u) << "the partitions stay reserved for the static member";
  ConsumerClient restarted{world, "b-2"};
  restarted.instance_id = "two";
  restarted.heartbeat();
  EXPECT_EQ(restarted.owned, owned);
  EXPECT_EQ(b.heartbeat().error_code, ErrorCode::unreleased_instance_id) << "the instance id is still in use";
}

TEST_F(ConsumerGroupTest, uses_the_preferred_server_assignor) {
  a.assignor = "range";
  a.heartbeat();
  EXPECT_EQ(describe_consumers(world).assignor_name, "range");
  b.assignor = "best";
  const auto response = b.heartbeat();
  EXPECT_EQ(response.error_code, ErrorCode::unsupported_assignor);
  EXPECT_THAT(*response.error_message, HasSubstr("uniform, range"));
}

TEST_F(ConsumerGroupTest, invalid_requests_are_rejected_with_an_error_message) {
  const auto error_message_for = [this](auto change) {
    auto request = a.request();
    change(request);
    const auto response = world.round_trip<ConsumerClient::Response>(ConsumerHeartbeat{request}, 1);
    EXPECT_EQ(response.error_code, ErrorCode::invalid_request);
    return *response.error_message;
  };
  EXPECT_THAT(error_message_for([](auto& request) { request.member_id = ""; }), HasSubstr("MemberId"));
  EXPECT_THAT(error_message_for([](auto& request) { request.group_id = ""; }), HasSubstr("GroupId"));
  EXPECT_THAT(error_message_for([](auto& request) { request.instance_id = ""; }), HasSubstr("InstanceId"));
  EXPECT_THAT(error_message_for([](auto& request) { request.rack_id = ""; }), HasSubstr("RackId"));
  EXPECT_THAT(error_message_for([](auto& request) { request.rebalance_timeout_ms = -1; }),
              HasSubstr("RebalanceTimeoutMs"));
  EXPECT_THAT(error_message_for([](auto& request) { request.topic_partitions.reset(); }), HasSubstr("TopicPartitions"));
  EXPECT_THAT(error_message_for([](auto& request) { request.subscribed_topic_names.reset(); }),
              HasSubstr("SubscribedTopic"));
  EXPECT_THAT(error_message_for([](auto& request) { request.member_epoch = -3; }), HasSubstr("MemberEpoch"));
}

TEST_F(ConsumerGroupTest, full_group_rejects_new_members) {
  GroupConfig config;
  config.consumer.max_size = 1;
  TestWorld small(config);
  small.put_topic("t", 1);
  ConsumerClient first{small, "first"};
  ConsumerClient second{small, "second"};
  first.heartbeat();
  EXPECT_EQ(second.heartbeat().error_code, ErrorCode::group_max_size_reached);
  EXPECT_EQ(first.heartbeat().error_code, ErrorCode::none);
}

TEST_F(ConsumerGroupTest, rebalance_resumes_after_a_restart) {
  a.heartbeat();
  world.advance(1'000);
  b.heartbeat();
  a.heartbeat();
  const std::string before = world.shard().durable_state();
  world.restart();
  EXPECT_EQ(world.shard().durable_state(), before);
  run_heartbeats(world, {&a, &b}, 3);
  EXPECT_EQ(a.owned.size(), 3u);
  EXPECT_EQ(b.owned.size(), 3u);
}

TEST_F(ConsumerGroupTest, failed_append_rolls_back_the_group) {
  a.heartbeat();
  world.advance(1'000);
  const std::string before = world.shard().durable_state();
  world.hold();
  const ReplyToken joining = b.send();
  const ReplyToken revoking = a.send();
  EXPECT_FALSE(world.has_response(joining)) << "uncommitted changes must not be visible to clients";
  world.fail(ErrorCode::not_enough_replicas);
  EXPECT_EQ(world.take_response<ConsumerClient::Response>(joining).error_code, ErrorCode::coordinator_not_available);
  EXPECT_EQ(world.take_response<ConsumerClient::Response>(revoking).error_code, ErrorCode::coordinator_not_available);
  EXPECT_EQ(world.shard().durable_state(), before);
  world.release();
  run_heartbeats(world, {&a, &b}, 3);
  EXPECT_EQ(b.owned.size(), 3u);
}

TEST_F(ConsumerGroupTest, accepts_offset_commits_only_from_the_partition_owner) {
  a.heartbeat();
  const auto commit = [this](const ConsumerClient& client, int32_t epoch, int32_t partition) {
    OffsetCommitRequest request;
    request.group_id = "g";
    request.member_id = client.id;
    request.generation_id_or_member_epoch = epoch;
    auto& topic = request.topics.emplace_back();
    topic.name = "t";
    topic.partitions.emplace_back().partition_index = partition;
    return world.round_trip<OffsetCommitResponse>(request, 9).topics[0].partitions[0].error_code;
  };
  EXPECT_EQ(commit(a, 2, 0), ErrorCode::none);
  EXPECT_EQ(commit(a, 9, 0), ErrorCode::stale_member_epoch);
  EXPECT_EQ(commit(b, 2, 0), ErrorCode::unknown_member_id);
  run_heartbeats(world, {&a, &b});
  ASSERT_EQ(a.epoch, 3);
  const int32_t kept = a.owned.begin()->second;
  const int32_t moved = b.owned.begin()->second;
  EXPECT_EQ(commit(a, 2, kept), ErrorCode::none) << "the epoch is stale, but the member still owns the partition";
  EXPECT_EQ(commit(a, 2, moved), ErrorCode::stale_member_epoch);
}

TEST_F(ConsumerGroupTest, supports_list_groups_and_delete_groups) {
  a.heartbeat();
  const auto listings = world.round_trip<protocol::ListGroupsResponse>(ListGroupsPageRequest(), 5).groups;
  ASSERT_EQ(listings.size(), 1u);
  EXPECT_EQ(listings[0].group_type, "consumer");
  EXPECT_EQ(listings[0].group_state, "Stable");
  protocol::DeleteGroupsRequest request;
  request.groups_names = {"g"};
  const auto delete_group = [&] {
    return world.round_trip<protocol::DeleteGroupsResponse>(request, 2).results[0].error_code;
  };
  EXPECT_EQ(delete_group(), ErrorCode::non_empty_group);
  a.leave();
  EXPECT_EQ(delete_group(), ErrorCode::none);
  world.restart();
  EXPECT_EQ(world.shard().durable_state(), "");
  EXPECT_EQ(describe_consumers(world).error_code, ErrorCode::group_id_not_found);
}

}  // namespace
}  // namespace moldau::groups
