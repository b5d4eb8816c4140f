#include <gtest/gtest.h>

#include "groups/test_clients.h"

namespace moldau::groups {
namespace {

Member static_member(TestWorld& world, const std::string& instance) {
  Member member{world};
  member.instance_id = instance;
  return member;
}

TEST(StaticMember, joins_in_one_step_with_an_id_based_on_its_instance_id) {
  TestWorld world;
  Member a = static_member(world, "one");
  a.join();
  world.advance(3'000);
  EXPECT_EQ(a.take_join_response().error_code, ErrorCode::none);
  EXPECT_TRUE(a.id.starts_with("one-"));
}

TEST(StaticMember, rejoins_after_a_restart_without_a_rebalance) {
  TestWorld world;
  Member a = static_member(world, "one"), b = static_member(world, "two");
  stabilize(world, {&a, &b});
  const std::string old_id = b.id;
  b.id = "";
  b.join();
  const auto joined = b.take_join_response();
  EXPECT_EQ(joined.error_code, ErrorCode::none);
  EXPECT_NE(joined.member_id, old_id);
  EXPECT_EQ(joined.generation_id, 1);
  EXPECT_FALSE(joined.skip_assignment);
  EXPECT_EQ(a.heartbeat(), ErrorCode::none);
  b.sync();
  EXPECT_EQ(as_text(b.take_sync_response().assignment), "parts of " + old_id);
  // The new member id was persisted, so it survives a coordinator restart.
  world.restart();
  EXPECT_EQ(b.heartbeat(), ErrorCode::none);
}

TEST(StaticMember, rejoining_leader_gets_skip_assignment_in_version_9) {
  TestWorld world;
  Member a = static_member(world, "one"), b = static_member(world, "two");
  stabilize(world, {&a, &b});
  a.id = "";
  a.join();
  const auto joined = a.take_join_response();
  EXPECT_TRUE(joined.skip_assignment);
  EXPECT_EQ(joined.leader, joined.member_id);
  EXPECT_EQ(joined.members.size(), 2u);
}

TEST(StaticMember, rejoining_leader_gets_the_old_leader_id_before_version_9) {
  TestWorld world;
  Member a = static_member(world, "one");
  stabilize(world, {&a});
  const std::string old_id = a.id;
  a.id = "";
  a.join_version = 8;
  a.join();
  const auto joined = a.take_join_response();
  EXPECT_EQ(joined.leader, old_id);
  EXPECT_TRUE(joined.members.empty());
  EXPECT_FALSE(joined.skip_assignment);
}

TEST(StaticMember, a_replaced_member_is_fenced_in_all_requests) {
  TestWorld world;
  Member old = static_member(world, "one");
  stabilize(world, {&old});
  Member next = static_member(world, "one");
  next.join();
  EXPECT_EQ(next.take_join_response().error_code, ErrorCode::none);
  EXPECT_EQ(old.heartbeat(), ErrorCode::fenced_instance_id);
  EXPECT_EQ(old.commit("t", 0, 1), ErrorCode::fenced_instance_id);
  old.join();
  EXPECT_EQ(old.take_join_response().error_code, ErrorCode::fenced_instance_id);
  old.sync();
  EXPECT_EQ(old.take_sync_response().error_code, ErrorCode::fenced_instance_id);
  EXPECT_EQ(old.leave().members[0].error_code, ErrorCode::fenced_instance_id);
  EXPECT_EQ(next.heartbeat(), ErrorCode::none);
}

TEST(StaticMember, pending_request_of_a_replaced_member_is_fenced) {
  TestWorld world;
  Member a = static_member(world, "one"), b = static_member(world, "two");
  stabilize(world, {&a, &b});
  a.join();  // rejoining as leader starts a rebalance
  Member next = static_member(world, "one");
  next.join();
  EXPECT_EQ(a.take_join_response().error_code, ErrorCode::fenced_instance_id);
  b.join();
  const auto joined = next.take_join_response();
  EXPECT_EQ(joined.leader, next.id);
  EXPECT_EQ(joined.members.size(), 2u);
}

TEST(StaticMember, rejoining_with_a_different_preferred_protocol_triggers_a_rebalance) {
  TestWorld world;
  Member a = static_member(world, "one");
  a.protocols = {{"range", {}}, {"sticky", {}}};
  stabilize(world, {&a});
  a.id = "";
  a.protocols = {{"sticky", {}}, {"range", {}}};
  a.join();
  const auto joined = a.take_join_response();
  EXPECT_EQ(joined.generation_id, 2);
  EXPECT_EQ(joined.protocol_name, "sticky");
}

TEST(StaticMember, stays_in_the_group_through_a_missed_rebalance_until_its_session_expires) {
  TestWorld world;
  Member a{world}, b = static_member(world, "two");
  a.session_timeout_ms = 30'000;
  a.rebalance_timeout_ms = b.rebalance_timeout_ms = 5'000;
  b.session_timeout_ms = 100'000;
  stabilize(world, {&a, &b});
  a.join();  // the leader starts a rebalance while b is restarting
  world.advance(5'000);
  const auto joined = a.take_join_response();
  EXPECT_EQ(joined.members.size(), 2u);
}

TEST(StaticMember, admin_can_remove_a_member_by_instance_id) {
  TestWorld world;
  Member a = static_member(world, "one"), b = static_member(world, "two");
  stabilize(world, {&a, &b});
  LeaveGroupRequest request;
  request.group_id = "g";
  for (const char* instance : {"two", "three"}) {
    auto& identity = request.members.emplace_back();
    identity.group_instance_id = instance;
    identity.reason = "removed by hand";
  }
  const auto response = world.round_trip<LeaveGroupResponse>(request, 5);
  EXPECT_EQ(response.error_code, ErrorCode::none);
  EXPECT_EQ(response.members[0].error_code, ErrorCode::none);
  EXPECT_EQ(response.members[1].error_code, ErrorCode::unknown_member_id);
  EXPECT_EQ(response.members[1].group_instance_id, "three");
  EXPECT_EQ(b.heartbeat(), ErrorCode::unknown_member_id);
  EXPECT_EQ(a.heartbeat(), ErrorCode::rebalance_in_progress);
}

TEST(StaticMember, keeps_the_old_member_id_if_the_append_fails) {
  TestWorld world;
  Member a = static_member(world, "one");
  stabilize(world, {&a});
  Member next = static_member(world, "one");
  world.hold();
  next.join();
  EXPECT_FALSE(next.joined());  // the response waits until the new id is persisted
  world.fail(ErrorCode::not_enough_replicas);
  EXPECT_EQ(next.take_join_response().error_code, ErrorCode::coordinator_not_available);
  EXPECT_EQ(a.heartbeat(), ErrorCode::none);
  EXPECT_EQ(a.is_leader(), true);
}

}  // namespace
}  // namespace moldau::groups
