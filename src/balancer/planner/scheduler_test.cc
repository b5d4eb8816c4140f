#include "balancer/planner/scheduler.h"

#include <gtest/gtest.h>

#include "balancer/planner/model_for_test.h"

namespace moldau::balancer {
namespace {

// Three partitions move from broker 1 to broker 3, two at a time.
struct MoveScheduler : ::testing::Test {
  void SetUp() override {
    model.add(3, {1, 2});
    std::vector<Move> moves;
    for (const Partition& partition : model.partitions)
      moves.push_back({partition.id, {1, 2}, {3, 2}, {{3, "/data"}}, gigabyte});
    scheduler.set_pending(moves);
  }
  Actions advance(int64_t elapsed_ms = 100) {
    Actions actions = scheduler.advance(model, goals, 2, now_ms += elapsed_ms);
    for (const Move& move : actions.starts) {
      scheduler.record_accepted(move.partition);
      begin(move.partition.index);
    }
    return actions;
  }
  Partition& partition(int index) { return model.partitions[static_cast<size_t>(index)]; }
  void begin(int index) {
    partition(index).replicas = {3, 2, 1};
    partition(index).adding = {3};
    partition(index).removing = {1};
  }
  void end(int index, const BrokerIds& replicas) {
    partition(index).replicas = partition(index).isr = replicas;
    partition(index).adding = partition(index).removing = {};
    partition(index).leader = 2;
  }

  ModelForTest model{3};
  Goals goals;
  Scheduler scheduler;
  int64_t now_ms = 0;
};

TEST_F(MoveScheduler, runs_a_few_moves_at_a_time_and_elects_their_leaders) {
  EXPECT_EQ(advance().starts.size(), 2U);
  EXPECT_EQ(advance().starts.size(), 0U);
  end(0, {3, 2});
  EXPECT_EQ(advance().elections.size(), 1U);
  partition(0).leader = 3;
  const Actions actions = advance();
  EXPECT_EQ(actions.completed.size(), 1U);
  EXPECT_EQ(actions.starts.size(), 1U);
}

TEST_F(MoveScheduler, pauses_for_an_out_of_sync_replica_and_for_another_tool) {
  partition(2).isr = {1};
  EXPECT_TRUE(advance().pause);
  partition(2).isr = {1, 2};
  begin(2);
  EXPECT_EQ(advance().pause.value().message, "another tool is moving t0000-2");
  EXPECT_TRUE(scheduler.active_moves().empty());
}

TEST_F(MoveScheduler, cancels_moves_to_a_dead_broker_and_repeats_them_if_it_returns) {
  advance();
  model.broker(3) = {.id = 3, .state = Broker::State::down};
  EXPECT_EQ(advance().cancellations.size(), 2U);
  end(0, {2, 1});
  end(1, {2, 1});
  EXPECT_EQ(advance(10'000).pause.value().message, "broker 3 is down");
  model.broker(3) = {.id = 3, .disks = {{.path = "/data"}}};
  EXPECT_EQ(advance().starts.size(), 2U);
  EXPECT_EQ(scheduler.remaining_moves(), 3U);
}

TEST_F(MoveScheduler, respects_an_operators_cancellation_and_reassignment) {
  advance();
  end(0, {2, 1});
  EXPECT_TRUE(advance().abandoned.empty()) << "the metadata may be stale";
  end(2, {2});
  const Actions actions = advance(10'000);
  EXPECT_EQ(actions.abandoned.size(), 2U);
  EXPECT_TRUE(actions.starts.empty());
}

TEST_F(MoveScheduler, reserves_disk_space_and_cancels_if_the_disk_fills_anyway) {
  model.broker(3).disks = {{"/data", 100 * gigabyte, 14 * gigabyte}};
  EXPECT_EQ(advance().starts.size(), 1U);
  model.broker(3).disks[0].free_bytes = 9 * gigabyte;
  EXPECT_EQ(advance().cancellations.size(), 1U);
}

TEST_F(MoveScheduler, an_urgent_move_replaces_the_ordinary_ones) {
  advance();
  scheduler.preempt(model, goals, {});
  EXPECT_TRUE(advance().cancellations.empty()) << "nothing urgent can be done";
  scheduler.preempt(model, goals, {{partition(0).id, {1, 2}, {1, 3}, {{3, "/data"}}, gigabyte, true}});
  EXPECT_EQ(advance().cancellations.size(), 2U);
  end(0, {1, 2});
  end(1, {1, 2});
  EXPECT_EQ(advance().starts.size(), 1U);
  EXPECT_EQ(scheduler.remaining_moves(), 1U);
}

TEST_F(MoveScheduler, preemption_spares_urgent_moves_and_needed_replicas) {
  advance();
  const Move urgent{partition(2).id, {1, 2}, {3, 2}, {{3, "/data"}}, gigabyte, true};
  goals.drained_brokers = {1};
  scheduler.preempt(model, goals, {urgent});
  EXPECT_TRUE(advance().cancellations.empty());
  goals.drained_brokers = {2};
  partition(0).isr = {1, 3};
  scheduler.preempt(model, goals, {urgent});
  EXPECT_EQ(advance().cancellations, std::vector{partition(1).id});
}

TEST_F(MoveScheduler, urgent_moves_do_not_share_the_throttle) {
  scheduler.set_pending({{partition(0).id, {1, 2}, {3, 2}, {{3, "/data"}}, gigabyte, true},
                         {partition(1).id, {1, 2}, {3, 2}, {{3, "/data"}}, gigabyte}});
  EXPECT_EQ(advance().starts.size(), 1U);
}

TEST_F(MoveScheduler, starts_repairs_despite_a_lasting_health_problem) {
  partition(2).isr = {1};
  goals.only_urgent = true;
  const Actions actions = advance();
  EXPECT_TRUE(actions.pause);
  EXPECT_EQ(actions.starts.size(), 2U);
  model.broker(3) = {.id = 3, .state = Broker::State::down};
  EXPECT_EQ(advance().abandoned.size(), 1U) << "the next plan finds another destination";
}

TEST_F(MoveScheduler, leaderless_moves_hold_up_no_others) {
  model.add(1, {1, 2});
  begin(3);  // by another tool
  partition(3).leader = -1;
  EXPECT_EQ(advance().starts.size(), 2U);
  partition(0).leader = -1;
  EXPECT_EQ(advance().starts.size(), 1U);
}

TEST_F(MoveScheduler, cancels_a_move_only_if_its_new_replica_is_offline) {
  advance();
  partition(0).isr = {1};
  partition(0).offline = {2};
  advance();
  EXPECT_TRUE(advance(60'000).cancellations.empty());
  partition(1).offline = {3};
  EXPECT_EQ(advance().cancellations, std::vector{partition(1).id});
}

TEST_F(MoveScheduler, cancels_another_tools_move_to_a_failed_disk_after_the_timeout) {
  begin(0);
  partition(0).offline = {3};
  EXPECT_EQ(advance().cancellations.size(), 0U);
  goals.lost_replicas = {{partition(0).id, 3}};
  EXPECT_EQ(advance().cancellations.size(), 1U);
}

TEST_F(MoveScheduler, cancels_a_move_whose_throttle_keeps_a_follower_out_of_sync) {
  advance();
  partition(0).isr = {1};
  partition(1).isr = {2};  // the replica that is leaving counts too
  partition(1).leader = 2;
  EXPECT_TRUE(advance(60'000).cancellations.empty());
  EXPECT_TRUE(advance(29'000).cancellations.empty());
  EXPECT_EQ(advance(1'000).cancellations.size(), 2U);
}

TEST_F(MoveScheduler, reports_a_stall) {
  advance();
  EXPECT_TRUE(advance(60'000).stall);
  partition(0).logs.push_back({.broker = 3, .size_bytes = 1});
  EXPECT_FALSE(advance().stall);
}

TEST_F(MoveScheduler, cancels_another_tools_move_only_if_its_destination_is_lost) {
  begin(0);
  model.broker(3) = {.id = 3, .state = Broker::State::down};
  EXPECT_EQ(advance().cancellations.size(), 0U);
  goals.drained_brokers = {3};
  EXPECT_EQ(advance().cancellations.size(), 1U);
}

// One replica is moving to the second log directory of broker 1.
struct DirectoryMove : ::testing::Test {
  void SetUp() override {
    model.broker(1).disks.push_back({"/other", 100 * gigabyte, 50 * gigabyte});
    model.add(1, {1, 2});
    scheduler.set_pending({{model.partitions[0].id, {1, 2}, {1, 2}, {{1, "/other"}}, gigabyte}});
    ASSERT_EQ(advance().starts.size(), 1U);
    scheduler.record_accepted(model.partitions[0].id);
    logs().push_back({.broker = 1, .disk = 1, .is_future = true});
  }
  Actions advance() { return scheduler.advance(model, goals, 2, now_ms += 10'000); }
  std::vector<ReplicaLog>& logs() { return model.partitions[0].logs; }

  ModelForTest model{2};
  Goals goals;
  Scheduler scheduler;
  int64_t now_ms = 0;
};

TEST_F(DirectoryMove, completes_when_the_log_is_at_its_destination) {
  EXPECT_TRUE(advance().completed.empty());
  logs().pop_back();
  logs()[0].disk = 1;
  EXPECT_EQ(advance().completed.size(), 1U);
}

TEST_F(DirectoryMove, fails_if_the_future_log_disappears) {
  logs().pop_back();
  EXPECT_EQ(advance().abandoned.size(), 1U);
}

TEST_F(DirectoryMove, waits_for_its_broker_until_that_is_lost) {
  model.broker(1) = {.id = 1, .state = Broker::State::down};
  logs() = {{.broker = 2}};
  advance();
  EXPECT_EQ(scheduler.remaining_moves(), 1U);
  goals.drained_brokers = {1};
  EXPECT_TRUE(advance().completed.empty());
  EXPECT_EQ(scheduler.remaining_moves(), 0U);
}

TEST_F(DirectoryMove, is_canceled_if_its_destination_fills) {
  model.broker(1).disks[1].free_bytes = 9 * gigabyte;
  EXPECT_EQ(advance().cancellations.size(), 1U);
  logs().pop_back();
  EXPECT_TRUE(advance().abandoned.at(0).second.message.contains("short of disk space"));
}

TEST(Cancellation, never_discards_a_replica_that_replaces_an_out_of_sync_one) {
  const auto can_cancel_with = [](BrokerIds isr) {
    return can_cancel(
        {.replicas = {1, 4, 5, 2, 3}, .isr = std::move(isr), .adding = {4, 5}, .removing = {2, 3}, .leader = 1});
  };
  EXPECT_TRUE(can_cancel_with({1}));
  EXPECT_TRUE(can_cancel_with({1, 2, 3, 4}));
  EXPECT_FALSE(can_cancel_with({1, 2, 4}));
}

}  // namespace
}  // namespace moldau::balancer
