// Periodic leader elections.
#include <gtest/gtest.h>

#include "controller/world_for_test.h"

namespace moldau::controller::test {
namespace {

protocol::PartitionChangeRecord change_of(World& world, int32_t partition) {
  protocol::PartitionChangeRecord record;
  record.topic_id = world.image().find_topic("t")->id;
  record.partition_id = partition;
  return record;
}

TEST(LeaderBalance, elects_preferred_replicas_that_are_in_sync) {
  World world(2);
  world.create("t", 4, 2);
  EXPECT_TRUE(world.controller().elect_preferred_leaders().empty());
  world.shut_down(2);
  EXPECT_TRUE(world.controller().elect_preferred_leaders().empty()) << "broker 2 is fenced";
  world.register_broker(2, world.image().find_broker(2)->epoch);
  world.unfence(2);
  EXPECT_TRUE(world.controller().elect_preferred_leaders().empty()) << "broker 2 is not in the ISR";
  for (int32_t i = 0; i < 4; ++i) {
    auto in_sync = change_of(world, i);
    in_sync.isr = ids({1, 2});
    world.append({{in_sync, 2}});
  }
  world.append(world.controller().elect_preferred_leaders());
  for (size_t i = 0; i < 4; ++i) EXPECT_EQ(world.partition("t", i).leader, world.partition("t", i).replicas.front());
}

TEST(LeaderBalance, elects_out_of_sync_replica_only_if_unclean_election_is_enabled) {
  World world(2);
  world.create("t", 1, 2);
  const int32_t leader = world.partition("t").leader;
  auto shrink = change_of(world, 0);
  shrink.isr = ids({leader});
  world.append({{shrink, 2}});
  world.shut_down(leader);
  ASSERT_EQ(world.partition("t").leader, metadata::no_leader);
  EXPECT_TRUE(world.controller().elect_unclean_leaders().empty());

  protocol::IncrementalAlterConfigsRequest request;
  request.resources.push_back({2, "t", {{"unclean.leader.election.enable", 0, "true", {}}}, {}});
  EXPECT_EQ(world.send(request).response.responses.at(0).error_code, protocol::ErrorCode::none);
  world.append(world.controller().elect_unclean_leaders());
  EXPECT_EQ(world.partition("t").leader, 3 - leader);
  EXPECT_EQ(world.partition("t").leader_recovery_state, metadata::LeaderRecoveryState::recovering);
}

}  // namespace
}  // namespace moldau::controller::test
