// Tests for online migration between the classic and consumer protocols.

#include <gtest/gtest.h>

#include "groups/consumer/consumer_client_for_test.h"
#include "groups/consumer/consumer_protocol.h"
#include "groups/test_clients.h"
#include "protocol/messages/consumer_protocol_assignment.h"
#include "protocol/reader.h"

namespace moldau::groups {
namespace {

struct GroupMigrationTest : ::testing::Test {
  GroupMigrationTest() { t = world.put_topic("t", 4); }

  std::string type_and_state() {
    const auto listings = world.round_trip<protocol::ListGroupsResponse>(ListGroupsPageRequest(), 5).groups;
    return listings.empty() ? "none" : listings[0].group_type + " " + listings[0].group_state;
  }
  // The number of partitions in a classic member's SyncGroup response.
  size_t assigned_count(const SyncGroupResponse& response) {
    protocol::Reader reader(ByteView(response.assignment).subspan(2));
    const auto assignment = protocol::decode<protocol::ConsumerProtocolAssignment>(reader, 1);
    return assignment->assigned_partitions.empty() ? 0 : assignment->assigned_partitions[0].partitions.size();
  }
  // Joins and syncs in a consumer group, where neither request waits for other members.
  SyncGroupResponse join_and_sync(Member& member) {
    member.join();
    EXPECT_EQ(member.take_join_response().error_code, ErrorCode::none);
    return world.round_trip<SyncGroupResponse>(member.sync_request(), 5);
  }
  ErrorCode classic_heartbeat(const Member& member) {
    protocol::HeartbeatRequest request;
    request.group_id = "g";
    request.member_id = member.id;
    request.generation_id = member.generation;
    return world.round_trip<protocol::HeartbeatResponse>(request, 4).error_code;
  }

  TestWorld world;
  Uuid t;
  Member classic{world};
  ConsumerClient consumer{world, "new"};
};

TEST_F(GroupMigrationTest, classic_group_is_upgraded_when_a_consumer_member_joins) {
  classic.join();
  world.advance(3'000);
  classic.take_join_response();
  const Bytes all = encode_assignment({{t, {0, 1, 2, 3}}}, classic.protocols[0].second, [&] {
    metadata::MetadataImage image;
    auto topic = std::make_shared<metadata::Topic>();
    topic->name = "t";
    image.topics_by_id.insert_or_assign(t, topic);
    return image;
  }());
  world.round_trip<SyncGroupResponse>(classic.sync_request({{classic.id, std::string(as_text(all))}}), 5);
  EXPECT_EQ(type_and_state(), "classic Stable");

  consumer.heartbeat();
  EXPECT_EQ(type_and_state(), "consumer Reconciling");
  EXPECT_EQ(consumer.owned.size(), 0u);
  EXPECT_EQ(classic_heartbeat(classic), ErrorCode::rebalance_in_progress);
  EXPECT_EQ(assigned_count(join_and_sync(classic)), 2u);
  consumer.heartbeat();
  EXPECT_EQ(consumer.owned.size(), 2u);
  EXPECT_EQ(classic_heartbeat(classic), ErrorCode::none);
  EXPECT_EQ(type_and_state(), "consumer Stable");
  const std::string before = world.shard().durable_state();
  world.restart();
  EXPECT_EQ(world.shard().durable_state(), before);
}

TEST_F(GroupMigrationTest, consumer_group_is_downgraded_when_only_classic_members_remain) {
  consumer.heartbeat();
  EXPECT_EQ(consumer.owned.size(), 4u);
  world.advance(1'000);
  EXPECT_EQ(assigned_count(join_and_sync(classic)), 0u);
  consumer.heartbeat();
  consumer.heartbeat();
  EXPECT_EQ(classic_heartbeat(classic), ErrorCode::rebalance_in_progress)
      << "the classic member's target partitions have been released";
  EXPECT_EQ(assigned_count(join_and_sync(classic)), 2u);

  consumer.leave();
  EXPECT_EQ(type_and_state(), "classic PreparingRebalance");
  EXPECT_EQ(classic_heartbeat(classic), ErrorCode::rebalance_in_progress);
  classic.join();
  EXPECT_EQ(classic.take_join_response().error_code, ErrorCode::none);
  EXPECT_TRUE(classic.is_leader());
  world.restart();
  EXPECT_EQ(type_and_state(), "classic Stable") << "the group is stored with its last assignment";
}

// If the offsets were hidden while the group is being recreated, its members would fall back to auto.offset.reset.
TEST_F(GroupMigrationTest, offsets_stay_visible_while_an_empty_group_is_recreated) {
  consumer.heartbeat();
  consumer.leave();
  classic.commit("t", 0, 7);
  world.hold();
  classic.join();
  EXPECT_EQ(type_and_state(), "none") << "the classic group is not stored yet";
  EXPECT_EQ(committed(world, "g", "t", 0), 7);
  world.release();
}

TEST_F(GroupMigrationTest, duplicate_protocols_are_ignored) {
  consumer.heartbeat();
  world.advance(1'000);
  classic.protocols.push_back(classic.protocols[0]);
  join_and_sync(classic);
  consumer.leave();
  EXPECT_EQ(type_and_state(), "classic PreparingRebalance");
  classic.join();
  EXPECT_EQ(classic.take_join_response().protocol_name, "range");
}

TEST_F(GroupMigrationTest, migration_policy_can_disable_migration) {
  GroupConfig config;
  config.consumer.may_upgrade = config.consumer.may_downgrade = false;
  TestWorld strict(config);
  strict.put_topic("t", 1);
  Member classic_member{strict};
  classic_member.join();
  strict.advance(3'000);
  classic_member.take_join_response();
  ConsumerClient joining{strict, "new"};
  EXPECT_EQ(joining.heartbeat().error_code, ErrorCode::group_id_not_found);
  joining.group = "h";
  EXPECT_EQ(joining.heartbeat().error_code, ErrorCode::none);
  classic_member.group = "h";
  classic_member.id.clear();
  classic_member.join();
  EXPECT_EQ(classic_member.take_join_response().error_code, ErrorCode::inconsistent_group_protocol);
}

TEST_F(GroupMigrationTest, member_id_required_is_returned_before_the_subscription_is_parsed) {
  consumer.heartbeat();
  JoinGroupRequest request = classic.join_request();
  request.protocols.front().metadata = {};
  const auto first = world.round_trip<JoinGroupResponse>(request, 5);
  EXPECT_EQ(first.error_code, ErrorCode::member_id_required);
  request.member_id = first.member_id;
  EXPECT_EQ(world.round_trip<JoinGroupResponse>(request, 5).error_code, ErrorCode::inconsistent_group_protocol);
}

TEST_F(GroupMigrationTest, failed_upgrade_restores_the_classic_group) {
  classic.join();
  world.advance(3'000);
  classic.take_join_response();
  world.round_trip<SyncGroupResponse>(classic.sync_request({{classic.id, ""}}), 5);
  world.hold();
  const ReplyToken joining = consumer.send();
  world.fail(ErrorCode::not_enough_replicas);
  EXPECT_EQ(world.take_response<ConsumerClient::Response>(joining).error_code, ErrorCode::coordinator_not_available);
  world.release();
  EXPECT_EQ(type_and_state(), "classic Stable");
  EXPECT_EQ(classic_heartbeat(classic), ErrorCode::none);
  world.advance(classic.session_timeout_ms + 1);
  EXPECT_EQ(classic_heartbeat(classic), ErrorCode::unknown_member_id)
      << "the restored member's session must still expire";
}

TEST_F(GroupMigrationTest, classic_members_that_do_not_rejoin_are_removed) {
  consumer.heartbeat();
  world.advance(1'000);
  classic.rebalance_timeout_ms = 8'000;
  join_and_sync(classic);
  consumer.heartbeat();
  consumer.heartbeat();
  for (int i = 0; i < 5; ++i) {
    classic_heartbeat(classic);
    consumer.heartbeat();
    world.advance(2'000);
  }
  EXPECT_EQ(classic_heartbeat(classic), ErrorCode::unknown_member_id);
}

}  // namespace
}  // namespace moldau::groups
