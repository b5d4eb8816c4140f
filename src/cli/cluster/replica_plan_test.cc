#include "cli/cluster/replica_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>

namespace moldau::cli {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::UnorderedElementsAre;
using Replicas = std::vector<int32_t>;

client::ClusterDescription brokers(int32_t count, int32_t racks = 0) {
  client::ClusterDescription cluster;
  for (int32_t id = 1; id <= count; ++id) {
    cluster.brokers.push_back({.id = id});
    if (racks > 0) cluster.brokers.back().rack = std::to_string(id % racks);
  }
  return cluster;
}

client::TopicMetadata topic(std::string name, const std::vector<Replicas>& partitions) {
  client::TopicMetadata topic_metadata{.name = std::move(name)};
  for (const Replicas& replicas : partitions) topic_metadata.partitions.push_back({.replicas = replicas});
  return topic_metadata;
}

// Counts the replicas that each broker has after the moves.
std::map<int32_t, int> load_after(const std::vector<ReplicaMove>& moves) {
  std::map<int32_t, int> load;
  for (const ReplicaMove& move : moves)
    for (const int32_t broker : move.to) ++load[broker];
  return load;
}

TEST(ReplicaPlan, moves_only_evicted_replicas_and_preserves_replica_order) {
  const auto moves = plan_moves(brokers(4), {topic("t", {{1, 2, 3}, {3, 1, 2}, {1, 2, 4}})},
                                {.evicted_brokers = {3}, .target_brokers = {1, 2, 4}});
  ASSERT_TRUE(moves);
  ASSERT_EQ(moves->size(), 2U);
  EXPECT_THAT((*moves)[0].to, ElementsAre(1, 2, 4));
  EXPECT_THAT((*moves)[1].to, ElementsAre(4, 1, 2));
}

TEST(ReplicaPlan, does_not_move_correctly_placed_partitions) {
  const auto moves =
      plan_moves(brokers(4), {topic("t", {{3, 2, 1}})}, {.evicted_brokers = {4}, .target_brokers = {1, 2, 3}});
  ASSERT_TRUE(moves);
  EXPECT_THAT(*moves, IsEmpty());
}

TEST(ReplicaPlan, spreads_replicas_and_leaders_evenly) {
  const auto moves = plan_moves(brokers(6), {topic("t", std::vector<Replicas>(12, {1, 2}))},
                                {.evicted_brokers = {1, 2}, .target_brokers = {3, 4, 5, 6}});
  ASSERT_TRUE(moves);
  EXPECT_THAT(load_after(*moves), ElementsAre(std::pair(3, 6), std::pair(4, 6), std::pair(5, 6), std::pair(6, 6)));
  std::map<int32_t, int> leaders;
  for (const ReplicaMove& move : *moves) ++leaders[move.to.front()];
  EXPECT_THAT(leaders, ElementsAre(std::pair(3, 3), std::pair(4, 3), std::pair(5, 3), std::pair(6, 3)));
}

TEST(ReplicaPlan, spreads_single_partition_topics_across_brokers) {
  std::vector<client::TopicMetadata> topics;
  for (char name = 'a'; name < 'g'; ++name) topics.push_back(topic(std::string(1, name), {{1}}));
  const auto moves = plan_moves(brokers(4), topics, {.evicted_brokers = {1}, .target_brokers = {2, 3, 4}});
  ASSERT_TRUE(moves);
  EXPECT_THAT(load_after(*moves), ElementsAre(std::pair(2, 2), std::pair(3, 2), std::pair(4, 2)));
}

TEST(ReplicaPlan, prefers_racks_without_a_replica) {
  // Brokers 1 and 4 are in rack "1", brokers 2 and 5 in rack "2", and brokers 3 and 6 in rack "0".
  const auto moves = plan_moves(brokers(6, 3), {topic("t", {{1, 2, 3}, {1, 2, 6}})},
                                {.evicted_brokers = {3, 6}, .target_brokers = {4, 5}});
  ASSERT_TRUE(moves);
  EXPECT_EQ(moves->size(), 2U);
  const auto rack_aware = plan_moves(brokers(6, 3), {topic("t", {{1, 2, 3}, {4, 5, 3}})},
                                     {.evicted_brokers = {3}, .target_brokers = {1, 2, 4, 5, 6}});
  ASSERT_TRUE(rack_aware);
  EXPECT_THAT((*rack_aware)[0].to, ElementsAre(1, 2, 6));
  EXPECT_THAT((*rack_aware)[1].to, ElementsAre(4, 5, 6));
}

TEST(ReplicaPlan, changes_the_replication_factor_of_selected_topics) {
  const std::vector topics{topic("a", {{1}, {2}}), topic("b", {{1}})};
  const auto increase_plan =
      plan_moves(brokers(3), topics, {.topics = {{"a"}}, .target_brokers = {1, 2, 3}, .replication_factor = 3});
  ASSERT_TRUE(increase_plan);
  ASSERT_EQ(increase_plan->size(), 2U);
  EXPECT_EQ((*increase_plan)[0].to.front(), 1);
  EXPECT_THAT((*increase_plan)[1].to, UnorderedElementsAre(1, 2, 3));
  const auto decrease_plan = plan_moves(brokers(3), {topic("a", {{1, 2, 3}})},
                                        {.evicted_brokers = {2}, .target_brokers = {1, 3}, .replication_factor = 2});
  ASSERT_TRUE(decrease_plan);
  EXPECT_THAT((*decrease_plan)[0].to, ElementsAre(1, 3));
}

TEST(ReplicaPlan, rejects_more_replicas_than_brokers) {
  const auto moves =
      plan_moves(brokers(3), {topic("t", {{1, 2, 3}})}, {.evicted_brokers = {3}, .target_brokers = {1, 2}});
  ASSERT_FALSE(moves);
  EXPECT_EQ(moves.error(), "t-0 needs 3 replicas, but there are too few eligible brokers");
}

TEST(ReplicaPlan, starts_from_the_target_of_ongoing_reassignments) {
  std::vector topics{topic("t", {{2, 3, 1}, {1, 2}})};
  apply_reassignments(
      topics, {{.partition = {"t", 0}, .replicas = {2, 3, 1}, .adding_replicas = {3}, .removing_replicas = {1}}});
  EXPECT_THAT(topics[0].partitions[0].replicas, ElementsAre(2, 3));
  EXPECT_THAT(topics[0].partitions[1].replicas, ElementsAre(1, 2));
}

TEST(MoveCompletion, survives_a_later_change_by_a_balancer) {
  const ReplicaMove move{{"t", 0}, {1, 4}, {1, 2}};
  EXPECT_TRUE(has_completed(move, {2, 1}, std::nullopt));
  EXPECT_FALSE(has_completed(move, {3, 2}, std::nullopt));
  EXPECT_TRUE(has_completed(move, {3, 2}, 4));
  EXPECT_FALSE(has_completed(move, {1, 4}, 4)) << "canceled";
}

}  // namespace
}  // namespace moldau::cli
