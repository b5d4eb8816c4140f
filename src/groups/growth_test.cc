#include <gtest/gtest.h>

#include "groups/consumer/consumer_client_for_test.h"
#include "groups/test_clients.h"

namespace moldau::groups {
namespace {

constexpr ErrorCode retriable_error = ErrorCode::coordinator_load_in_progress;

TEST(MemoryAlarm, blocks_new_groups_before_new_members) {
  TestWorld world;
  ConsumerClient first{world, "first"}, second{world, "second"}, third{world, "third"},
      new_group_member{world, "s", "other"};
  first.heartbeat();
  world.memory_alarm = AlarmLevel::no_new_ids;
  EXPECT_EQ(new_group_member.heartbeat().error_code, retriable_error);
  EXPECT_EQ(second.heartbeat().error_code, ErrorCode::none);
  world.memory_alarm = AlarmLevel::no_new_members;
  EXPECT_EQ(third.heartbeat().error_code, retriable_error);
  world.memory_alarm = AlarmLevel::no_growth;
  EXPECT_EQ(first.heartbeat().error_code, ErrorCode::none);
  EXPECT_EQ(first.leave().error_code, ErrorCode::none);
}

TEST(MemoryAlarm, allows_resending_an_unchanged_subscription_after_a_restart) {
  TestWorld world;
  ConsumerClient member{world, "member"};
  member.heartbeat();
  world.restart();
  world.memory_alarm = AlarmLevel::no_growth;
  const auto heartbeat = [&](std::vector<std::string> topics, const std::string& client_id = "client") {
    auto request = member.request();
    request.subscribed_topic_names = std::move(topics);
    return world.round_trip<ConsumerClient::Response>(ConsumerHeartbeat{request}, 1, client_id).error_code;
  };
  EXPECT_EQ(heartbeat({"t"}), ErrorCode::none);
  EXPECT_EQ(heartbeat({"t", "u"}), retriable_error);
  EXPECT_EQ(heartbeat({"t"}, "a longer client id"), retriable_error);
  world.memory_alarm = AlarmLevel::no_new_members;
  EXPECT_EQ(heartbeat({"t", "u"}), ErrorCode::none);
}

TEST(MemoryAlarm, blocks_rebalances_and_transactions_only_at_the_highest_level) {
  TestWorld world;
  Member member{world};
  stabilize(world, {&member});
  member.commit("t", 0, 1);
  world.memory_alarm = AlarmLevel::no_new_members;
  member.join();
  EXPECT_EQ(member.take_join_response().error_code, ErrorCode::none);
  member.sync();
  EXPECT_EQ(member.take_sync_response().error_code, ErrorCode::none);
  EXPECT_EQ(member.commit("t", 1, 1), retriable_error);
  EXPECT_EQ(commit_in_transaction(member, 1, "t", 0, 2), ErrorCode::none);
  world.memory_alarm = AlarmLevel::no_growth;
  EXPECT_EQ(member.commit("t", 0, 3), ErrorCode::none);
  EXPECT_EQ(commit_in_transaction(member, 2, "t", 0, 4), retriable_error);
  EXPECT_EQ(end_transaction(world, 1, true), ErrorCode::none);
  member.join();
  EXPECT_EQ(member.take_join_response().error_code, retriable_error);
}

TEST(MemoryAlarm, delays_the_assignment_of_a_new_topic) {
  TestWorld world;
  ConsumerClient member{world, "member"};
  member.heartbeat();
  world.put_topic("t", 3);
  world.memory_alarm = AlarmLevel::no_growth;
  run_heartbeats(world, {&member});
  EXPECT_EQ(member.owned.size(), 0u);
  world.memory_alarm = AlarmLevel::no_new_members;
  run_heartbeats(world, {&member});
  EXPECT_EQ(member.owned.size(), 3u);
}

}  // namespace
}  // namespace moldau::groups
