// Elections requested with kafka-leader-election.
#include <gtest/gtest.h>

#include "controller/world_for_test.h"

namespace moldau::controller::test {
namespace {

using protocol::ErrorCode;

constexpr int8_t preferred = 0, unclean = 1;

protocol::ElectLeadersRequest election(int8_t type, const std::string& topic, std::vector<int32_t> partitions) {
  protocol::ElectLeadersRequest request;
  request.election_type = type;
  request.topic_partitions->push_back({.topic = topic, .partitions = std::move(partitions)});
  return request;
}

ErrorCode result_of(World& world, int8_t type, const std::string& topic, int32_t partition = 0) {
  const auto response = world.send(election(type, topic, {partition})).response;
  return response.replica_election_results.at(0).partition_result.at(0).error_code;
}

TEST(ElectLeaders, reports_unneeded_and_invalid_elections) {
  World world;
  world.create("t", 2);
  EXPECT_EQ(result_of(world, preferred, "t"), ErrorCode::election_not_needed);
  EXPECT_EQ(result_of(world, unclean, "t"), ErrorCode::election_not_needed);
  EXPECT_EQ(result_of(world, preferred, "t", 9), ErrorCode::unknown_topic_or_partition);
  EXPECT_EQ(result_of(world, preferred, "missing"), ErrorCode::unknown_topic_or_partition);
  EXPECT_EQ(result_of(world, 7, "t"), ErrorCode::invalid_request);

  protocol::ElectLeadersRequest all;
  all.topic_partitions = std::nullopt;
  const auto outcome = world.send(all);
  EXPECT_TRUE(outcome.records.empty());
  ASSERT_EQ(outcome.response.replica_election_results.size(), 1U);
  EXPECT_TRUE(outcome.response.replica_election_results[0].partition_result.empty());
}

TEST(ElectLeaders, elects_the_preferred_replica) {
  World world(2);
  world.create("t", 1, 2);
  const int32_t first = world.partition("t").replicas.front();
  world.shut_down(first);
  ASSERT_NE(world.partition("t").leader, first);
  EXPECT_EQ(result_of(world, preferred, "t"), ErrorCode::preferred_leader_not_available);

  world.register_broker(first, world.image().find_broker(first)->epoch);
  world.unfence(first);
  protocol::PartitionChangeRecord isr_expansion;
  isr_expansion.topic_id = world.image().find_topic("t")->id;
  isr_expansion.partition_id = 0;
  isr_expansion.isr = ids({1, 2});
  world.append({{isr_expansion, 2}});
  EXPECT_EQ(result_of(world, preferred, "t"), ErrorCode::none);
  EXPECT_EQ(world.partition("t").leader, first);
  EXPECT_EQ(world.partition("t").isr, ids({1, 2}));
}

// The recovery path when the in-sync replicas are permanently lost.
TEST(ElectLeaders, elects_out_of_sync_replica_only_in_unclean_election) {
  World world(2);
  world.create("t", 1, 2);
  const int32_t leader = world.partition("t").leader;
  const int32_t lagging = 3 - leader;
  protocol::PartitionChangeRecord isr_shrink;
  isr_shrink.topic_id = world.image().find_topic("t")->id;
  isr_shrink.partition_id = 0;
  isr_shrink.isr = ids({leader});
  world.append({{isr_shrink, 2}});
  world.shut_down(leader);
  ASSERT_EQ(world.partition("t").leader, metadata::no_leader);
  EXPECT_EQ(result_of(world, preferred, "t"), ErrorCode::preferred_leader_not_available);
  EXPECT_EQ(result_of(world, unclean, "t"), ErrorCode::none);
  EXPECT_EQ(world.partition("t").leader, lagging);
  EXPECT_EQ(world.partition("t").isr, ids({lagging}));
}

}  // namespace
}  // namespace moldau::controller::test
