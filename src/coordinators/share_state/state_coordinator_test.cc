#include "coordinators/share_state/state_coordinator.h"

#include <gmock/gmock.h>

#include <map>
#include <random>

#include "base/log.h"

namespace moldau::share {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using enum RecordState;

const SharePartitionKey orders{"workers", Uuid{1, 2}, 0};

// A coordinator whose appends are committed immediately unless `defers_commits` is set.
struct CoordinatorWorld {
  explicit CoordinatorWorld(int32_t updates_per_snapshot = 500) : updates(updates_per_snapshot) { restart(); }

  void restart() {
    set_log_level(LogLevel::off);
    coordinator.emplace(updates, [this] { return static_cast<int64_t>(log.size()); });
    for (size_t i = log_start_offset; i < log.size(); ++i)
      coordinator->replay(log[i].key, log[i].value ? std::optional<ByteView>(*log[i].value) : std::nullopt);
    process_output(coordinator->finish_loading(0));
  }
  void process_output(StateCoordinator::Output output) {
    for (auto& reply : output.replies) responses[reply.token] = std::move(reply.response);
    if (output.delete_before) log_start_offset = static_cast<size_t>(*output.delete_before);
    for (auto& append : output.appends) {
      if (defers_commits) {
        deferred_appends.push_back(std::move(append));
        continue;
      }
      for (auto& record : append.records) log.push_back(std::move(record));
      process_output(coordinator->on_committed(append.id, 0));
    }
  }
  StateResult submit(const StateRequest& request) {
    const ReplyToken token = ++last_token;
    process_output(coordinator->step({token}, request, 0));
    const auto at = responses.find(token);
    return at == responses.end() ? StateResult{.error = ErrorCode::request_timed_out, .message = {}, .state = {}}
                                 : at->second;
  }
  ErrorCode write(int64_t start, std::vector<StateBatch> batches, int32_t leader_epoch = 0, int32_t state_epoch = 0) {
    return submit(WriteState{orders,
                             state_epoch,
                             {.leader_epoch = leader_epoch, .start_offset = start, .batches = std::move(batches)}})
        .error;
  }

  int32_t updates;
  std::vector<StateRecord> log;
  size_t log_start_offset = 0;
  bool defers_commits = false;
  std::vector<StateCoordinator::Append> deferred_appends;
  std::map<ReplyToken, StateResult> responses;
  ReplyToken last_token = 0;
  std::optional<StateCoordinator> coordinator;
};

TEST(StateCoordinator, persists_leader_writes) {
  CoordinatorWorld world;
  EXPECT_EQ(world.submit(ReadState{orders, 0}).error, ErrorCode::invalid_request);
  EXPECT_EQ(world.submit(InitializeState{orders, 0, 10}).error, ErrorCode::none);
  EXPECT_EQ(world.submit(ReadState{orders, 0}).state.start_offset, 10);
  EXPECT_EQ(world.write(12, {{15, 20, acknowledged, 1}, {21, 21, available, 2}}), ErrorCode::none);
  EXPECT_EQ(world.write(14, {{18, 18, archived, 5}}), ErrorCode::none);
  for (int i = 0; i < 2; ++i) {
    const StateResult read = world.submit(ReadState{orders, 0});
    EXPECT_EQ(read.state.start_offset, 14);
    EXPECT_THAT(read.state.batches, ElementsAre(StateBatch{15, 17, acknowledged, 1}, StateBatch{18, 18, archived, 5},
                                                StateBatch{19, 20, acknowledged, 1}, StateBatch{21, 21, available, 2}));
    world.restart();
  }
  EXPECT_EQ(world.submit(DeleteState{orders}).error, ErrorCode::none);
  world.restart();
  EXPECT_EQ(world.coordinator->size(), 0U);
}

TEST(StateCoordinator, persists_record_keys) {
  for (const int32_t updates_per_snapshot : {0, 500}) {
    CoordinatorWorld world(updates_per_snapshot);
    (void)world.submit(InitializeState{orders, 0, 0});
    const std::vector<StateBatch> batches{{0, 0, available, 0, UINT64_MAX}, {1, 1, available, 0, 7}};
    EXPECT_EQ(world.write(0, batches), ErrorCode::none);
    world.restart();
    EXPECT_EQ(world.submit(ReadState{orders, 0}).state.batches, batches);
  }
}

TEST(StateCoordinator, added_partition_is_initialized_only_once) {
  CoordinatorWorld world;
  (void)world.submit(InitializeState{orders, 0, 0});
  EXPECT_EQ(world.write(12, {}), ErrorCode::none);
  EXPECT_EQ(world.submit(InitializeState{orders, 0, 0}).error, ErrorCode::none);
  EXPECT_EQ(world.submit(ReadState{orders, 0}).state.start_offset, 12);
  EXPECT_EQ(world.submit(InitializeState{orders, 1, 0}).error, ErrorCode::none);
  EXPECT_EQ(world.submit(ReadState{orders, 0}).state.start_offset, 0) << "an operator reset the offset";
}

TEST(StateCoordinator, fences_stale_leader_and_state_epochs) {
  CoordinatorWorld world;
  (void)world.submit(InitializeState{orders, 0, 0});
  EXPECT_EQ(world.submit(ReadState{orders, 5}).error, ErrorCode::none);
  EXPECT_EQ(world.write(1, {}, 4), ErrorCode::fenced_leader_epoch);
  EXPECT_EQ(world.submit(ReadState{orders, 4}).error, ErrorCode::fenced_leader_epoch);
  EXPECT_EQ(world.submit(InitializeState{orders, 2, 100}).error, ErrorCode::none);
  EXPECT_EQ(world.write(1, {}, 5, 1), ErrorCode::fenced_state_epoch);
  EXPECT_EQ(world.submit(ReadStateSummary{orders}).state.start_offset, 100);
  EXPECT_EQ(world.submit(InitializeState{orders, 1, 0}).error, ErrorCode::fenced_state_epoch);
}

TEST(StateCoordinator, rolls_back_failed_appends) {
  CoordinatorWorld world;
  (void)world.submit(InitializeState{orders, 0, 0});
  world.defers_commits = true;
  (void)world.write(5, {});
  const ReplyToken first = world.last_token;
  (void)world.write(9, {});
  EXPECT_FALSE(world.responses.contains(first));
  world.process_output(
      world.coordinator->on_append_failed(world.deferred_appends.front().id, ErrorCode::not_enough_replicas, 0));
  EXPECT_EQ(world.responses.at(first).error, ErrorCode::coordinator_not_available);
  EXPECT_EQ(world.coordinator->find(orders)->start_offset, 0);
  world.defers_commits = false;
  EXPECT_EQ(world.write(7, {}), ErrorCode::none);
}

TEST(StateCoordinator, prunes_its_log) {
  CoordinatorWorld world(10);
  (void)world.submit(InitializeState{orders, 0, 0});
  (void)world.submit(InitializeState{{"others", Uuid{1, 2}, 3}, 0, 77});
  for (int64_t i = 1; i <= 30'000; ++i) ASSERT_EQ(world.write(i, {{i + 1, i + 1, acknowledged, 1}}), ErrorCode::none);
  EXPECT_GE(world.log_start_offset, 20'000U);
  EXPECT_LE(world.log.size() - world.log_start_offset, 10'010U);
  world.restart();
  EXPECT_EQ(world.coordinator->find(orders)->start_offset, 30'000);
  EXPECT_EQ(world.coordinator->find({"others", Uuid{1, 2}, 3})->start_offset, 77);
}

TEST(StateCoordinator, rewrites_its_log_one_batch_at_a_time) {
  constexpr int32_t partitions = 2000;
  for (const bool fails : {false, true}) {
    CoordinatorWorld world;
    const SharePartitionKey last{"workers", Uuid{1, 2}, partitions - 1};
    for (int32_t partition = 0; partition < partitions; ++partition)
      (void)world.submit(InitializeState{{"workers", Uuid{1, 2}, partition}, 0, 5});
    while (world.log.size() < 9'999) (void)world.write(6, {});
    world.defers_commits = true;
    (void)world.write(7, {});
    ASSERT_EQ(world.deferred_appends.size(), 2U) << "expected the state write and the first batch of snapshots";
    (void)world.submit(WriteState{last, 0, {.leader_epoch = 0, .start_offset = 8, .batches = {}}});
    for (size_t i = 0; i < world.deferred_appends.size(); ++i) {
      EXPECT_EQ(world.log_start_offset, 0U);
      const StateCoordinator::Append append = world.deferred_appends[i];
      if (fails && i == 4) {
        world.process_output(world.coordinator->on_append_failed(append.id, ErrorCode::not_enough_replicas, 0));
        break;
      }
      world.log.insert(world.log.end(), append.records.begin(), append.records.end());
      world.process_output(world.coordinator->on_committed(append.id, 0));
    }
    EXPECT_EQ(world.log_start_offset, fails ? 0U : 9'999U);
    world.restart();
    EXPECT_EQ(world.coordinator->size(), size_t{partitions});
    EXPECT_EQ(world.coordinator->find(orders)->start_offset, 7);
    EXPECT_EQ(world.coordinator->find(last)->start_offset, 8);
  }
}

TEST(StateCoordinator, requests_do_not_wait_for_a_timed_out_append) {
  CoordinatorWorld world;
  world.defers_commits = true;
  (void)world.submit(InitializeState{orders, 0, 0});
  world.process_output(world.coordinator->on_commit_timed_out(world.deferred_appends.at(0).id, 0));
  EXPECT_EQ(world.submit(ReadStateSummary{orders}).error, ErrorCode::coordinator_not_available);
}

TEST(StateCoordinator, tracks_pending_dead_letters) {
  CoordinatorWorld world;
  EXPECT_EQ(world.submit(InitializeState{orders, 0, 0}).error, ErrorCode::none);
  EXPECT_EQ(world.write(0, {{3, 3, archiving, 1}}), ErrorCode::none);
  world.restart();
  const auto check_ms = world.coordinator->next_deadline();
  ASSERT_TRUE(check_ms);
  EXPECT_THAT(world.coordinator->tick(*check_ms).pending_dead_letter_keys, ElementsAre(orders));
  EXPECT_EQ(world.write(0, {{3, 3, archived, 1}}), ErrorCode::none);
  EXPECT_THAT(world.coordinator->tick(*world.coordinator->next_deadline()).pending_dead_letter_keys, IsEmpty());
  EXPECT_FALSE(world.coordinator->next_deadline());
}

TEST(StateCoordinator, rejects_invalid_offsets) {
  CoordinatorWorld world;
  EXPECT_EQ(world.submit(InitializeState{orders, 0, 0}).error, ErrorCode::none);
  for (const StateBatch& invalid :
       {StateBatch{0, INT64_MAX, archived, 0}, StateBatch{-1, 4, archived, 0}, StateBatch{5, 4, archived, 0}})
    EXPECT_EQ(world.write(0, {invalid}), ErrorCode::invalid_request);
  EXPECT_EQ(world.write(0, {{3, 4, archived, 0}}), ErrorCode::none);
}

TEST(StateCoordinator, retried_initialization_keeps_the_state) {
  CoordinatorWorld world;
  EXPECT_EQ(world.submit(InitializeState{orders, 0, no_start_offset}).error, ErrorCode::none);
  EXPECT_EQ(world.write(7, {}), ErrorCode::none);
  EXPECT_EQ(world.submit(InitializeState{orders, 0, no_start_offset}).error, ErrorCode::none);
  EXPECT_EQ(world.submit(ReadState{orders, 0}).state.start_offset, 7);
}

TEST(StateCoordinator, removes_the_state_of_deleted_topics) {
  CoordinatorWorld world;
  (void)world.submit(InitializeState{orders, 0, 0});
  (void)world.submit(InitializeState{{"workers", Uuid{3, 4}, 0}, 0, 0});
  world.process_output(world.coordinator->on_topics_deleted({Uuid{1, 2}}, 0));
  world.restart();
  EXPECT_EQ(world.coordinator->size(), 1U);
  EXPECT_EQ(world.coordinator->find(orders), nullptr);
}

TEST(StateCoordinator, removes_a_large_topic_in_batches_and_retries_after_a_failure) {
  CoordinatorWorld world;
  for (int32_t partition = 0; partition < 3000; ++partition)
    (void)world.submit(InitializeState{{"workers", Uuid{3, 4}, partition}, 0, 0});
  const auto output = world.coordinator->on_topics_deleted({Uuid{3, 4}}, 0);
  ASSERT_EQ(output.appends.size(), 1U);
  world.process_output(world.coordinator->on_append_failed(output.appends[0].id, ErrorCode::not_enough_replicas, 0));
  (void)world.submit(InitializeState{orders, 0, 0});
  world.restart();
  EXPECT_EQ(world.coordinator->size(), 1U);
}

TEST(StateCoordinator, adds_no_state_during_a_memory_alarm) {
  CoordinatorWorld world;
  world.process_output(world.coordinator->step({1, AlarmLevel::no_new_members}, InitializeState{orders, 0, 0}, 0));
  EXPECT_EQ(world.coordinator->size(), 0U);
}

TEST(Combine, gives_each_offset_its_latest_state) {
  std::mt19937 random(7);
  const auto random_below = [&random](int64_t end) {
    return static_cast<int64_t>(random() % static_cast<uint64_t>(end));
  };
  std::vector<StateBatch> batches;
  std::map<int64_t, std::pair<RecordState, int16_t>> expected;
  for (int round = 0; round < 2'000; ++round) {
    std::vector<StateBatch> newer;
    for (int64_t count = random_below(5); count >= 0; --count) {
      const int64_t first = random_below(60);
      const StateBatch batch{first, first + random_below(15), random_below(2) == 0 ? archived : available,
                             static_cast<int16_t>(random_below(3))};
      newer.push_back(batch);
      for (int64_t at = first; at <= batch.last_offset; ++at) expected[at] = {batch.state, batch.delivery_count};
    }
    batches = combine(std::move(batches), newer, 0);
    std::map<int64_t, std::pair<RecordState, int16_t>> actual;
    for (const StateBatch& batch : batches)
      for (int64_t at = batch.first_offset; at <= batch.last_offset; ++at)
        EXPECT_TRUE(actual.emplace(at, std::pair{batch.state, batch.delivery_count}).second)
            << "duplicate offset: " << at;
    ASSERT_EQ(actual, expected) << "in round " << round;
  }
}

TEST(Combine, newer_batches_override_older_batches) {
  const std::vector<StateBatch> old{{10, 19, available, 1}, {30, 39, acknowledged, 1}};
  EXPECT_THAT(combine(old, std::vector<StateBatch>{{15, 34, archived, 2}}, 0),
              ElementsAre(StateBatch{10, 14, available, 1}, StateBatch{15, 34, archived, 2},
                          StateBatch{35, 39, acknowledged, 1}));
  EXPECT_THAT(combine(old, std::vector<StateBatch>{{20, 29, available, 1}}, 12),
              ElementsAre(StateBatch{12, 29, available, 1}, StateBatch{30, 39, acknowledged, 1}));
  EXPECT_THAT(combine(old, {}, 40), IsEmpty());
}

}  // namespace
}  // namespace moldau::share
