// Session expiration and controlled shutdown. Broker 1 runs in the controller's process.
#include "controller/sessions.h"

#include <gtest/gtest.h>

#include "controller/world_for_test.h"

namespace moldau::controller::test {
namespace {

TEST(Sessions, an_expired_broker_is_fenced_and_loses_leadership) {
  World world(3);
  world.create("t", 6, 2);
  EXPECT_EQ(world.advance_ms(5000), ids({}));
  world.heartbeat(2, false);
  EXPECT_EQ(world.advance_ms(4000), ids({3}));
  EXPECT_TRUE(world.image().find_broker(3)->fenced);
  for (size_t i = 0; i < 6; ++i) {
    EXPECT_NE(world.partition("t", i).leader, 3);
    EXPECT_NE(world.partition("t", i).leader, metadata::no_leader);
  }
  EXPECT_EQ(world.advance_ms(20'000), ids({2})) << "the broker in this process needs no heartbeats";
}

TEST(Sessions, a_new_controller_gives_every_unfenced_broker_a_full_session) {
  World world(3);
  world.advance_ms(8000);
  world.restart();
  EXPECT_EQ(world.advance_ms(8999), ids({}));
  EXPECT_EQ(world.advance_ms(1), ids({1, 2, 3})) << "broker 1 has not registered with this process";
}

TEST(Sessions, are_reset_after_a_controller_stall) {
  World world(2);
  EXPECT_EQ(world.advance_ms(1000), ids({}));
  world.now_ms += 60'000;  // no heartbeats could be received
  EXPECT_EQ(world.advance_ms(1000), ids({}));
  EXPECT_EQ(world.advance_ms(8999), ids({}));
  EXPECT_EQ(world.advance_ms(1), ids({2}));
}

TEST(Sessions, a_live_session_blocks_duplicate_registration) {
  BrokerSessions sessions(1, 9000);
  sessions.begin(1, 0);
  sessions.begin(2, 0);
  EXPECT_FALSE(sessions.is_id_in_use(1, 0)) << "the local broker's previous incarnation is gone";
  EXPECT_TRUE(sessions.is_id_in_use(2, 8999));
  EXPECT_FALSE(sessions.is_id_in_use(2, 9000));
  sessions.on_registered(1, 0);
  EXPECT_TRUE(sessions.is_id_in_use(1, 1'000'000));
}

TEST(ControlledShutdown, waits_until_other_brokers_apply_the_leader_changes) {
  World world(3);
  world.create("t", 3, 3);
  EXPECT_FALSE(world.heartbeat(2, false, true).should_shut_down);
  for (size_t i = 0; i < 3; ++i) EXPECT_NE(world.partition("t", i).leader, 2);
  EXPECT_FALSE(world.heartbeat(2, false, true).should_shut_down) << "broker 3 may still consider broker 2 a leader";
  world.heartbeat(3, false);
  EXPECT_TRUE(world.heartbeat(2, false, true).should_shut_down);
  EXPECT_TRUE(world.image().find_broker(2)->fenced);
}

TEST(ControlledShutdown, continues_after_controller_failover) {
  World world(3);
  world.create("t", 3, 3);
  EXPECT_FALSE(world.heartbeat(2, false, true).should_shut_down);
  world.restart();
  EXPECT_FALSE(world.heartbeat(2, false, true).should_shut_down);
  world.heartbeat(3, false);
  EXPECT_TRUE(world.heartbeat(2, false, true).should_shut_down);
}

TEST(ControlledShutdown, is_immediate_without_leaderships_or_with_want_fence) {
  World world(3);
  EXPECT_TRUE(world.heartbeat(2, false, true).should_shut_down);
  world.create("t", 4, 2);
  EXPECT_TRUE(world.heartbeat(3, true, true).should_shut_down);
  for (size_t i = 0; i < 4; ++i) EXPECT_EQ(world.partition("t", i).leader, 1);
}

}  // namespace
}  // namespace moldau::controller::test
