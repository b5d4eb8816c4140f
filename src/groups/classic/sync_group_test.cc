#include <gtest/gtest.h>

#include "groups/test_clients.h"

namespace moldau::groups {
namespace {

// A group of two members that have joined but not synced; member `a` is the leader.
struct JoinedGroupFixture {
  TestWorld world;
  Member a{world}, b{world};
  JoinedGroupFixture() {
    a.join();
    b.join();
    world.advance(10'000);
    a.take_join_response();
    b.take_join_response();
  }
};

TEST(SyncGroup, followers_wait_until_the_assignment_is_committed) {
  JoinedGroupFixture joined;
  auto& [world, a, b] = joined;
  b.sync();
  EXPECT_FALSE(world.has_response(b.pending_token));
  world.hold();
  a.sync();
  EXPECT_FALSE(world.has_response(a.pending_token));
  EXPECT_FALSE(world.has_response(b.pending_token));
  EXPECT_TRUE(world.shard().stats().groups.contains({"classic", "CompletingRebalance"}));
  world.commit();
  EXPECT_EQ(as_text(a.take_sync_response().assignment), "parts of " + a.id);
  const auto response = b.take_sync_response();
  EXPECT_EQ(as_text(response.assignment), "parts of " + b.id);
  EXPECT_EQ(response.protocol_name, "range");
  EXPECT_EQ(response.protocol_type, "consumer");
}

TEST(SyncGroup, late_followers_get_their_assignment_from_the_stable_group) {
  JoinedGroupFixture joined;
  auto& [world, a, b] = joined;
  a.sync();
  a.take_sync_response();
  b.pending_token = world.send(b.sync_request(), 4);
  const auto response = b.take_sync_response();
  EXPECT_EQ(as_text(response.assignment), "parts of " + b.id);
  EXPECT_FALSE(response.protocol_name.has_value());  // version 4 has no protocol name field
}

TEST(SyncGroup, rejects_invalid_requests_like_kafka) {
  JoinedGroupFixture joined;
  auto& [world, a, b] = joined;
  const auto error_for = [&](auto change, int16_t version = 5) {
    auto request = b.sync_request();
    change(request);
    return world.round_trip<SyncGroupResponse>(request, version).error_code;
  };
  EXPECT_EQ(error_for([](auto& r) { r.group_id = ""; }), ErrorCode::invalid_group_id);
  EXPECT_EQ(error_for([](auto& r) { r.group_id = "other"; }), ErrorCode::unknown_member_id);
  EXPECT_EQ(error_for([](auto& r) { r.member_id = "other"; }), ErrorCode::unknown_member_id);
  EXPECT_EQ(error_for([](auto& r) { r.generation_id = 0; }), ErrorCode::illegal_generation);
  EXPECT_EQ(error_for([](auto& r) { r.group_instance_id = "x"; }), ErrorCode::unknown_member_id);
  EXPECT_EQ(error_for([](auto& r) { r.protocol_type = "connect"; }), ErrorCode::inconsistent_group_protocol);
  EXPECT_EQ(error_for([](auto& r) { r.protocol_name = "sticky"; }), ErrorCode::inconsistent_group_protocol);
  EXPECT_EQ(error_for([](auto& r) { r.protocol_type.reset(); }), ErrorCode::inconsistent_group_protocol);
  a.protocols = {{"range", to_bytes("new")}};
  a.join();  // starts a rebalance
  EXPECT_EQ(error_for([](auto&) {}), ErrorCode::rebalance_in_progress);
}

TEST(SyncGroup, new_rebalance_fails_pending_sync_requests) {
  JoinedGroupFixture joined;
  auto& [world, a, b] = joined;
  b.sync();
  Member c{world};
  c.join();
  EXPECT_EQ(b.take_sync_response().error_code, ErrorCode::rebalance_in_progress);
  EXPECT_EQ(a.heartbeat(), ErrorCode::rebalance_in_progress);
}

TEST(SyncGroup, assignment_is_not_sent_if_the_append_fails) {
  JoinedGroupFixture joined;
  auto& [world, a, b] = joined;
  b.sync();
  world.hold();
  a.sync();
  world.fail(ErrorCode::kafka_storage_error);
  EXPECT_EQ(a.take_sync_response().error_code, ErrorCode::not_coordinator);
  EXPECT_EQ(b.take_sync_response().error_code, ErrorCode::not_coordinator);
  EXPECT_EQ(a.heartbeat(), ErrorCode::rebalance_in_progress);
}

TEST(SyncGroup, drops_an_assignment_committed_during_the_next_rebalance) {
  JoinedGroupFixture joined;
  auto& [world, a, b] = joined;
  world.hold();
  a.sync();
  Member c{world};
  c.join();
  EXPECT_EQ(a.take_sync_response().error_code, ErrorCode::rebalance_in_progress);
  world.commit();
  a.join();
  b.join();
  EXPECT_EQ(a.take_join_response().generation_id, 2);
  EXPECT_EQ(world.shard().stats().rebalances, 0u);
}

TEST(SyncGroup, drops_an_assignment_committed_in_the_next_generation) {
  JoinedGroupFixture joined;
  auto& [world, a, b] = joined;
  world.hold();
  a.sync();
  Member c{world};
  c.join();
  a.take_sync_response();
  a.join();
  b.join();
  EXPECT_EQ(a.take_join_response().generation_id, 2);
  c.take_join_response();
  c.sync();
  world.commit();
  EXPECT_FALSE(world.has_response(c.pending_token));
  EXPECT_EQ(world.shard().stats().rebalances, 0u);
}

TEST(SyncGroup, omitted_members_get_an_empty_assignment) {
  JoinedGroupFixture joined;
  auto& [world, a, b] = joined;
  a.seen_members = {a.id, "stranger"};
  b.sync();
  a.sync();
  const auto response = b.take_sync_response();
  EXPECT_EQ(response.error_code, ErrorCode::none);
  EXPECT_TRUE(response.assignment.empty());
}

TEST(Heartbeat, rejects_invalid_requests_like_kafka) {
  JoinedGroupFixture joined;
  auto& [world, a, b] = joined;
  EXPECT_EQ(a.heartbeat(), ErrorCode::none);  // heartbeats are accepted during CompletingRebalance
  const auto error_for = [&](auto change) {
    HeartbeatRequest request;
    request.group_id = "g";
    request.member_id = a.id;
    request.generation_id = a.generation;
    change(request);
    return world.round_trip<HeartbeatResponse>(request, 4).error_code;
  };
  EXPECT_EQ(error_for([](auto& r) { r.group_id = ""; }), ErrorCode::invalid_group_id);
  EXPECT_EQ(error_for([](auto& r) { r.group_id = "other"; }), ErrorCode::unknown_member_id);
  EXPECT_EQ(error_for([](auto& r) { r.member_id = "other"; }), ErrorCode::unknown_member_id);
  EXPECT_EQ(error_for([](auto& r) { r.generation_id = 2; }), ErrorCode::illegal_generation);
}

TEST(LeaveGroup, a_member_that_leaves_is_removed_and_the_others_rebalance) {
  TestWorld world;
  Member a{world}, b{world};
  stabilize(world, {&a, &b});
  const auto response = a.leave();
  EXPECT_EQ(response.error_code, ErrorCode::none);
  ASSERT_EQ(response.members.size(), 1u);
  EXPECT_EQ(response.members[0].member_id, a.id);
  EXPECT_EQ(response.members[0].error_code, ErrorCode::none);
  EXPECT_EQ(b.heartbeat(), ErrorCode::rebalance_in_progress);
  b.join();
  EXPECT_EQ(b.take_join_response().leader, b.id);
  EXPECT_EQ(a.leave().members[0].error_code, ErrorCode::unknown_member_id);
}

TEST(LeaveGroup, each_member_of_a_batch_has_its_own_error) {
  TestWorld world;
  Member a{world}, b{world}, pending{world};
  stabilize(world, {&a, &b});
  const auto id_response = world.round_trip<JoinGroupResponse>(pending.join_request(), 9);
  LeaveGroupRequest request;
  request.group_id = "g";
  for (const std::string& id : {a.id, std::string("nobody"), id_response.member_id, std::string()}) {
    request.members.emplace_back().member_id = id;
  }
  const auto response = world.round_trip<LeaveGroupResponse>(request, 3);
  ASSERT_EQ(response.members.size(), 4u);
  EXPECT_EQ(response.members[0].error_code, ErrorCode::none);
  EXPECT_EQ(response.members[1].error_code, ErrorCode::unknown_member_id);
  EXPECT_EQ(response.members[2].error_code, ErrorCode::none);
  EXPECT_EQ(response.members[3].error_code, ErrorCode::unknown_member_id);
}

TEST(LeaveGroup, member_error_is_top_level_before_version_3) {
  TestWorld world;
  Member a{world};
  stabilize(world, {&a});
  LeaveGroupRequest request;
  request.group_id = "g";
  request.member_id = "nobody";
  auto response = world.round_trip<LeaveGroupResponse>(request, 2);
  EXPECT_EQ(response.error_code, ErrorCode::unknown_member_id);
  EXPECT_TRUE(response.members.empty());
  request.member_id = a.id;
  response = world.round_trip<LeaveGroupResponse>(request, 0);
  EXPECT_EQ(response.error_code, ErrorCode::none);
  EXPECT_EQ(world.shard().stats().members, 0u);
  request.group_id = "";
  EXPECT_EQ(world.round_trip<LeaveGroupResponse>(request, 2).error_code, ErrorCode::invalid_group_id);
  request.group_id = "unknown";
  EXPECT_EQ(world.round_trip<LeaveGroupResponse>(request, 1).error_code, ErrorCode::unknown_member_id);
}

TEST(LeaveGroup, a_member_removed_while_joining_gets_an_error) {
  TestWorld world;
  Member a{world}, b{world};
  stabilize(world, {&a, &b});
  a.join();
  LeaveGroupRequest request;
  request.group_id = "g";
  request.members.emplace_back().member_id = a.id;
  world.round_trip<LeaveGroupResponse>(request, 5);
  EXPECT_EQ(a.take_join_response().error_code, ErrorCode::unknown_member_id);
}

}  // namespace
}  // namespace moldau::groups
