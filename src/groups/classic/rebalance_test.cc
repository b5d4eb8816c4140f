#include <gtest/gtest.h>

#include "groups/test_clients.h"

namespace moldau::groups {
namespace {

TEST(InitialRebalance, is_extended_while_members_join_up_to_the_rebalance_timeout) {
  TestWorld world;
  std::vector<Member> members(10, Member{world});
  for (Member& member : members) member.rebalance_timeout_ms = 10'000;
  const int64_t start = world.now_ms;
  for (Member& member : members) {  // one member joins per second
    member.join();
    if (members[0].joined()) break;
    world.advance(1'000);
  }
  while (!members[0].joined()) world.advance(100);
  EXPECT_LE(world.now_ms - start, 10'000);
  EXPECT_GT(world.now_ms - start, 6'000);
}

TEST(InitialRebalance, is_not_extended_without_new_members) {
  TestWorld world;
  Member a{world}, b{world};
  a.join();
  b.join();
  world.advance(3'000);  // member b joined during the initial delay, so the delay is extended
  EXPECT_FALSE(a.joined());
  world.advance(3'000);
  EXPECT_TRUE(a.joined());
}

TEST(InitialRebalance, completes_immediately_with_zero_delay) {
  TestWorld world(GroupConfig{.initial_rebalance_delay_ms = 0});
  Member a{world};
  a.join();
  world.advance(0);
  EXPECT_TRUE(a.joined());
}

TEST(Rebalance, ends_as_soon_as_all_members_have_rejoined) {
  TestWorld world;
  Member a{world}, b{world}, c{world};
  stabilize(world, {&a, &b});
  c.join();
  a.join();
  EXPECT_FALSE(c.joined());
  b.join();
  EXPECT_TRUE(a.joined() && b.joined() && c.joined());
  EXPECT_EQ(a.take_join_response().members.size(), 3u);
}

TEST(Rebalance, removes_members_that_do_not_rejoin_within_the_max_rebalance_timeout) {
  TestWorld world;
  Member a{world}, b{world}, c{world};
  a.rebalance_timeout_ms = 20'000;
  b.rebalance_timeout_ms = 30'000;  // max.poll.interval.ms; b is stuck in its poll loop and only heartbeats
  stabilize(world, {&a, &b});
  c.rebalance_timeout_ms = 5'000;
  c.join();
  a.join();
  for (int second = 0; second < 29; ++second) {
    world.advance(1'000);
    EXPECT_EQ(b.heartbeat(), ErrorCode::rebalance_in_progress);
  }
  EXPECT_FALSE(a.joined());
  world.advance(1'000);
  EXPECT_EQ(a.take_join_response().members.size(), 2u);
  EXPECT_EQ(b.heartbeat(), ErrorCode::unknown_member_id);
  b.join();
  EXPECT_EQ(b.take_join_response().error_code, ErrorCode::unknown_member_id);
}

TEST(Rebalance, oldest_rejoined_member_replaces_a_leader_that_did_not_rejoin) {
  TestWorld world;
  Member a{world}, b{world}, c{world};
  stabilize(world, {&a, &b});
  c.join();
  b.join();
  for (int i = 0; i < 12; ++i) {
    world.advance(5'000);
    a.heartbeat();
  }
  EXPECT_EQ(c.take_join_response().leader, b.id);
  EXPECT_EQ(b.take_join_response().members.size(), 2u);
}

TEST(Session, a_member_without_heartbeats_is_removed_and_the_others_rebalance) {
  TestWorld world;
  Member a{world}, b{world};
  stabilize(world, {&a, &b});
  world.advance(9'000);
  EXPECT_EQ(a.heartbeat(), ErrorCode::none);
  world.advance(1'000);
  EXPECT_EQ(b.heartbeat(), ErrorCode::unknown_member_id);
  EXPECT_EQ(a.heartbeat(), ErrorCode::rebalance_in_progress);
  a.join();
  EXPECT_EQ(a.take_join_response().members.size(), 1u);
}

TEST(Session, a_commit_extends_the_session) {
  TestWorld world;
  Member a{world};
  stabilize(world, {&a});
  for (int i = 0; i < 5; ++i) {
    world.advance(9'000);
    EXPECT_EQ(a.commit("t", 0, i), ErrorCode::none);
  }
  EXPECT_EQ(a.heartbeat(), ErrorCode::none);
}

TEST(Session, member_with_a_pending_join_request_needs_no_heartbeats) {
  TestWorld world;
  Member a{world}, b{world};
  a.rebalance_timeout_ms = b.rebalance_timeout_ms = 60'000;
  stabilize(world, {&a, &b});
  a.join();
  for (int i = 0; i < 5; ++i) {
    world.advance(9'000);
    b.heartbeat();
  }
  EXPECT_FALSE(a.joined());
  b.join();
  EXPECT_EQ(a.take_join_response().error_code, ErrorCode::none);
}

TEST(Session, a_new_member_that_disappears_while_waiting_is_removed_after_five_minutes) {
  TestWorld world;
  Member a{world}, b{world};
  a.rebalance_timeout_ms = b.rebalance_timeout_ms = 1'000'000;
  stabilize(world, {&a});
  b.join();
  for (int i = 0; i < 299; ++i) {
    world.advance(1'000);
    a.heartbeat();
  }
  EXPECT_EQ(world.shard().stats().members, 2u);
  world.advance(1'000);
  EXPECT_EQ(world.shard().stats().members, 1u);
  EXPECT_EQ(b.take_join_response().error_code, ErrorCode::unknown_member_id);
}

TEST(Sync, removes_members_that_do_not_sync_within_the_rebalance_timeout) {
  TestWorld world;
  Member a{world}, b{world};
  a.rebalance_timeout_ms = b.rebalance_timeout_ms = 15'000;
  a.join();
  b.join();
  while (!a.joined()) world.advance(500);
  a.take_join_response();
  b.take_join_response();
  b.sync();  // the leader keeps heartbeating but never sends SyncGroup
  for (int i = 0; i < 14; ++i) {
    world.advance(1'000);
    EXPECT_EQ(a.heartbeat(), ErrorCode::none);
  }
  world.advance(1'000);
  EXPECT_EQ(b.take_sync_response().error_code, ErrorCode::rebalance_in_progress);
  EXPECT_EQ(a.heartbeat(), ErrorCode::unknown_member_id);
  b.join();
  EXPECT_EQ(b.take_join_response().leader, b.id);
}

TEST(Rebalance, the_last_member_leaving_empties_the_group) {
  TestWorld world;
  Member a{world};
  stabilize(world, {&a});
  world.advance(10'000);  // the session expires
  const auto stats = world.shard().stats();
  EXPECT_EQ(stats.members, 0u);
  EXPECT_TRUE(stats.groups.contains({"classic", "Empty"}));
  EXPECT_NE(world.shard().durable_state().find("classic Empty generation 2"), std::string::npos);
  Member b{world};
  stabilize(world, {&b});
  EXPECT_EQ(b.generation, 3);
}

TEST(Rebalance, group_rebalances_on_member_join_and_on_session_expiry) {
  TestWorld world;
  Member a{world}, b{world}, c{world}, d{world};
  stabilize(world, {&a, &b, &c});
  d.join();
  for (Member* member : {&a, &b, &c}) member->join();
  for (Member* member : {&a, &b, &c, &d}) member->take_join_response();
  for (Member* member : {&a, &b, &c, &d}) member->sync();
  for (Member* member : {&a, &b, &c, &d})
    EXPECT_EQ(as_text(member->take_sync_response().assignment), "parts of " + member->id);
  world.advance(6'000);
  for (Member* member : {&a, &b, &d}) EXPECT_EQ(member->heartbeat(), ErrorCode::none);
  world.advance(4'000);  // member c's session expires
  for (Member* member : {&a, &b, &d}) EXPECT_EQ(member->heartbeat(), ErrorCode::rebalance_in_progress);
  for (Member* member : {&a, &b, &d}) member->join();
  EXPECT_EQ(a.take_join_response().members.size(), 3u);
}

}  // namespace
}  // namespace moldau::groups
