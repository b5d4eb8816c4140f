#include "balancer/planner/policy.h"

#include <gtest/gtest.h>

#include "balancer/planner/model_for_test.h"

namespace moldau::balancer {
namespace {

struct BalancerPolicy : ::testing::Test {
  // Plans, completes the moves, and advances the clock by a minute. Returns the number of moves.
  size_t tick() {
    policy.observe(model, {}, now_ms);
    const Plan plan = policy.plan(model);
    model.apply(plan);
    for (const Move& move : plan.moves) {
      policy.record_move(move.partition, now_ms);
      ++move_counts[move.partition];
    }
    now_ms += 60'000;
    return plan.moves.size();
  }
  void resize(int32_t broker, int64_t size_bytes) {
    for (Partition& partition : model.partitions)
      partition.size_bytes = partition.leader == broker ? size_bytes : gigabyte;
  }
  void SetUp() override {
    model.add(20, {1});
    model.add(20, {2});
    ASSERT_EQ(tick(), 0U);
  }

  ModelForTest model{2};
  Policy policy;
  int64_t now_ms = 0;
  std::map<PartitionId, int> move_counts;
};

TEST_F(BalancerPolicy, leaves_a_small_drift_alone_and_corrects_a_large_one_fully) {
  resize(1, gigabyte * 14 / 10);
  ASSERT_GT(model.max_deviation(), 0.15);
  EXPECT_EQ(tick(), 0U);
  resize(1, 2 * gigabyte);
  EXPECT_GT(tick(), 0U);
  EXPECT_LE(model.max_deviation(), 0.1);
}

TEST_F(BalancerPolicy, growth_during_a_plan_does_not_cause_the_next_one) {
  resize(1, 2 * gigabyte);
  ASSERT_GT(tick(), 0U);
  for (Partition& partition : model.partitions)
    if (partition.leader == 1) partition.size_bytes += partition.size_bytes / 8;
  ASSERT_GT(model.max_deviation(), 0.1);
  EXPECT_EQ(tick(), 0U);
}

TEST_F(BalancerPolicy, does_not_swap_nearly_equal_partitions_to_offset_a_huge_one) {
  resize(1, gigabyte * 11 / 10);
  model.partitions[0].size_bytes = 100 * gigabyte;
  model.partitions[0].leader = -1;  // cannot move
  policy = {};                      // a new controller plans without hysteresis
  EXPECT_EQ(tick(), 2U) << "only the two moves that the replica counts allow";
}

TEST_F(BalancerPolicy, an_alternating_load_moves_no_partition_twice_within_the_cooldown) {
  for (int minute = 0; minute < 59; ++minute) {
    resize(1 + minute % 2, 3 * gigabyte);
    tick();
  }
  ASSERT_FALSE(move_counts.empty());
  for (const auto& [partition, count] : move_counts) EXPECT_EQ(count, 1) << partition.name();
  model.brokers.push_back({.id = 3, .disks = {{}}});
  tick();
  EXPECT_GE(model.loads(&BrokerLoad::replicas)[2], 12) << "a new broker ends the cooldown";
}

// Broker 4 is alone in its rack, so it stays far above the mean. Retention makes three partitions fluctuate.
TEST_F(BalancerPolicy, fluctuations_move_nothing_while_racks_prevent_an_even_load) {
  for (uint64_t seed = 20; seed < 25; ++seed) {
    std::mt19937_64 random(seed);
    policy = {};
    model = ModelForTest(4);
    for (Broker& broker : model.brokers) broker.rack = broker.id == 4 ? "b" : "a";
    for (const int32_t broker : {1, 2, 3}) model.add(1, {broker, 4});
    for (int32_t i = 0; i < 15; ++i)
      model.add(1, i % 3 == 0 ? BrokerIds{1} : BrokerIds{1 + i % 3, 4}, 6 * gigabyte >> (random() % 8));
    for (int minute = 0; minute < 1000; ++minute) {
      for (size_t i = 0; i < 3; ++i)
        model.partitions[i].size_bytes = 3 * gigabyte + gigabyte / 100 * static_cast<int64_t>(random() % 100);
      const size_t moves = tick();
      ASSERT_TRUE(minute < 200 || moves == 0) << "seed " << seed << ", minute " << minute;
    }
  }
}

TEST_F(BalancerPolicy, replaces_a_broker_only_after_an_uninterrupted_outage) {
  for (const bool returns : {true, false}) {
    model.broker(2) = {.id = 2, .state = Broker::State::down};
    for (int minute = 0; minute < 30; ++minute) EXPECT_EQ(tick(), 0U);
    if (returns) model.broker(2) = {.id = 2, .disks = {{}}};
    EXPECT_EQ(tick(), returns ? 0U : 20U);
  }
}

TEST_F(BalancerPolicy, replaces_a_replica_only_after_it_has_been_offline_without_interruption) {
  model.brokers.push_back({.id = 3, .disks = {{}}});
  model.partitions.clear();
  model.add(1, {1, 2});
  for (const bool returns : {true, false}) {
    model.partitions[0].offline = {2};
    for (int minute = 0; minute < 30; ++minute) EXPECT_EQ(tick(), 0U);
    if (returns) model.partitions[0].offline = {};
    EXPECT_EQ(tick(), returns ? 0U : 1U);
  }
  EXPECT_EQ(model.partitions[0].replicas, (BrokerIds{1, 3}));
  EXPECT_FALSE(policy.observe(model, {}, now_ms)) << "a completed repair leaves the plan valid";
}

TEST_F(BalancerPolicy, a_replica_that_is_lost_or_returns_makes_the_plan_obsolete) {
  model.partitions[0].offline = {1};
  EXPECT_FALSE(policy.observe(model, {.broker_timeout_ms = -1}, now_ms));
  EXPECT_TRUE(policy.observe(model, {.broker_timeout_ms = 0}, now_ms));
  EXPECT_FALSE(policy.observe(model, {.broker_timeout_ms = 0}, now_ms));
  model.partitions[0].offline = {};
  EXPECT_TRUE(policy.observe(model, {.broker_timeout_ms = 0}, now_ms));
}

TEST_F(BalancerPolicy, a_lasting_health_problem_stops_holding_up_repairs) {
  const auto repairs_after = [&](int64_t elapsed_ms) {
    policy.observe(model, {}, now_ms += elapsed_ms);
    return policy.goals().only_urgent;
  };
  model.broker(2).state = Broker::State::unresponsive;
  EXPECT_FALSE(repairs_after(0));
  EXPECT_FALSE(repairs_after(max_repair_pause_ms - 1));
  EXPECT_TRUE(repairs_after(1));
  model.broker(2).state = Broker::State::running;
  EXPECT_FALSE(repairs_after(1));
}

TEST_F(BalancerPolicy, waits_for_the_deletion_of_replicas_that_left_a_full_disk) {
  model.broker(1).disks = {{.total_bytes = 100 * gigabyte, .free_bytes = 9 * gigabyte}};
  EXPECT_EQ(tick(), 6U);
  EXPECT_EQ(tick(), 0U);
  model.broker(1).disks[0].free_bytes = 15 * gigabyte;
  for (int minute = 0; minute < 100; ++minute) EXPECT_EQ(tick(), 0U) << "nothing returns to the relieved disk";
}

TEST_F(BalancerPolicy, also_waits_for_the_deletion_after_a_predecessors_move) {
  model.broker(1).disks = {{.total_bytes = 100 * gigabyte, .free_bytes = 9 * gigabyte}};
  ModelForTest moving = model;
  moving.partitions[0].removing = {1};
  policy.observe(moving, {}, now_ms);
  policy.record_move(moving.partitions[0].id, now_ms);
  EXPECT_EQ(tick(), 0U);
  policy.record_move(model.partitions.back().id, now_ms);
  EXPECT_EQ(tick(), 0U);
  EXPECT_EQ(tick(), 6U) << "an unrelated move does not prolong the wait";
}

TEST_F(BalancerPolicy, an_urgent_plan_counts_the_replicas_that_are_already_leaving_a_full_disk) {
  model.broker(1).disks = {{.total_bytes = 100 * gigabyte, .free_bytes = 9 * gigabyte}};
  model.partitions[0].replicas = {2, 1};
  model.partitions[0].adding = {2};
  model.partitions[0].removing = {1};
  EXPECT_TRUE(policy.observe(model, {}, now_ms));
  EXPECT_EQ(policy.plan_urgent(model).moves.size(), 5U);
}

TEST(TrafficMeter, measures_growth_and_ignores_retention) {
  ModelForTest model(1);
  model.add(1, {1});
  TrafficMeter meter(0);
  meter.measure(model, 0);
  model.partitions[0].logs[0].size_bytes += 10'000;
  meter.measure(model, 2000);
  EXPECT_EQ(model.partitions[0].bytes_per_second, 5000);
  model.partitions[0].logs[0].size_bytes = 0;
  meter.measure(model, 4000);
  EXPECT_EQ(model.partitions[0].bytes_per_second, 5000);
}

TEST(TrafficMeter, frequent_retention_does_not_lower_the_average) {
  for (const int64_t time_constant_ms : {0, 100'000}) {
    ModelForTest model(1);
    model.add(2, {1});
    TrafficMeter meter(time_constant_ms);
    for (int64_t second = 0; second <= 30; ++second) {
      model.partitions[0].logs[0].size_bytes = second * 10'000;
      model.partitions[1].logs[0].size_bytes = second % 3 == 0 ? 0 : 20'000;  // a burst, silence, and a deletion
      meter.measure(model, second * 1000);
    }
    const int64_t steady = model.partitions[0].bytes_per_second;
    EXPECT_LT(std::abs(model.partitions[1].bytes_per_second - steady), steady / 50);
  }
}

}  // namespace
}  // namespace moldau::balancer
