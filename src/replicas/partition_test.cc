// Tests delayed requests on a partition that acknowledges only flushed records, using a simulated disk with slow
// flushes.
#include "replicas/partition.h"

#include <gtest/gtest.h>

#include <functional>
#include <optional>

#include "protocol/batch_builder.h"
#include "runtime/scope.h"
#include "runtime/simulated/world.h"
#include "storage/log/log_move.h"
#include "storage/open_files.h"

namespace moldau::replicas {
namespace {

using protocol::ErrorCode;
using runtime::Environment;
using runtime::task;

Bytes one_record() {
  protocol::BatchBuilder builder(protocol::BatchOptions{});
  builder.append(1'750'000'000'000, std::nullopt, as_bytes("value"));
  return builder.finish();
}

storage::LogOptions log_options(Environment& environment, storage::OpenFiles& open_files,
                                storage::DirectoryHealthPtr health) {
  storage::LogOptions options;
  options.environment = &environment;
  options.open_files = &open_files;
  options.health = std::move(health);
  options.directory = "/data/t-0";
  options.topic = "t";
  options.topic_id = Uuid{1, 2};
  options.config.segment_index_bytes = 4096;
  return options;
}

class NoOtherBrokers final : public replication::Brokers {
  [[nodiscard]] std::optional<replication::BrokerRegistration> find(int32_t) const override { return std::nullopt; }
};

constexpr int32_t self = 1;

// The partition t-0 with moldau.durable.acks: it acknowledges records once they are durable.
struct PartitionWorld {
  NoOtherBrokers others;
  LeadershipContext context{
      .options = {.broker = self}, .brokers = &others, .propose_isr = [](const auto&, const auto&) {}};
  MetricRegistry metrics;
  std::shared_ptr<Partition> partition;
  std::optional<AppendResult> append_result;  // result of append()
  runtime::Scope clients;
  Bytes batch = one_record();

  // Makes this broker the leader. By default it is the only replica.
  void become_leader(int32_t leader_epoch, int32_t partition_epoch, std::vector<int32_t> replicas = {self},
                     std::vector<int32_t> isr = {self}) const {
    metadata::Partition state;
    state.replicas = std::move(replicas);
    state.isr = std::move(isr);
    state.leader = self;
    state.leader_epoch = leader_epoch;
    state.partition_epoch = partition_epoch;
    (void)partition->apply_state(state);
  }
  void append(int16_t acks, int64_t deadline_us = INT64_MAX) {
    clients.spawn(append_as_client(*this, acks, deadline_us));
  }
  static task<void> append_as_client(PartitionWorld& world, int16_t acks, int64_t deadline_us) {
    world.append_result =
        co_await world.partition->append(world.batch, {.acks = acks, .produce_version = 9, .deadline_us = deadline_us});
  }
  // Returns when the record is in the log, but not necessarily flushed.
  task<void> wait_for_append() const {
    runtime::Signal never;
    while (partition->log().log_end_offset() == Offset(0))
      co_await never.wait_until(runtime::Shard::current().now_us() + 1);
  }
};

using PartitionScenario = task<void> (*)(PartitionWorld&);

task<void> run_partition_scenario(Environment& environment, PartitionScenario scenario, bool& done) {
  EXPECT_TRUE(co_await runtime::make_directories(environment.files(), "/data"));
  storage::OpenFiles open_files(environment.files(), 16);
  const auto health = std::make_shared<storage::DirectoryHealth>("/data");
  std::shared_ptr<storage::Log> log =
      std::move(*co_await storage::Log::open(log_options(environment, open_files, health)));
  PartitionWorld world;
  storage::Journal journal(environment, health);
  storage::GroupCommit commits(journal, 64 << 10, world.metrics);
  world.partition =
      std::make_shared<Partition>(Partition::Identity{.topic = "t", .topic_id = Uuid{1, 2}}, log, world.context);
  world.become_leader(0, 0);
  world.partition->set_group_commit(&commits);
  co_await scenario(world);
  co_await world.clients.join();
  co_await commits.stop();
  world.partition.reset();
  co_await log->abandon();
  done = true;
}

void with_partition(PartitionScenario scenario) {
  runtime::simulated::World world(1);
  runtime::simulated::Node& node = world.add_node("node");
  node.disk_faults.deferred = 1;  // each operation takes some time
  bool done = false;
  world.boot(node, [scenario, &done](Environment& environment) {
    return run_partition_scenario(environment, scenario, done);
  });
  EXPECT_TRUE(world.run_until([&done] { return done; }, 60'000'000)) << "the scenario did not finish";
}

TEST(Partition, a_producer_waits_until_its_records_are_durable) {
  with_partition([](PartitionWorld& world) -> task<void> {
    world.append(-1);
    co_await world.wait_for_append();
    EXPECT_FALSE(world.append_result);
    EXPECT_EQ(world.partition->log().high_watermark(), Offset(0));
    co_await world.clients.join();
    EXPECT_EQ(world.append_result->error, ErrorCode::none);
    EXPECT_EQ(world.append_result->base_offset, 0);
    EXPECT_EQ(world.partition->log().high_watermark(), Offset(1));
  });
}

TEST(Partition, consumer_does_not_read_uncommitted_records) {
  with_partition([](PartitionWorld& world) -> task<void> {
    const ReadOptions options{.max_bytes = 1000, .min_one_batch = true};
    world.append(-1);
    co_await world.wait_for_append();
    EXPECT_EQ((co_await world.partition->read(Offset(0), options)).size_bytes, 0U);
    co_await world.clients.join();
    EXPECT_GT((co_await world.partition->read(Offset(0), options)).size_bytes, 0U);
  });
}

// Unflushed records also stay invisible when the topic uses flush.messages instead of group commit.
TEST(Partition, hides_unflushed_records_with_flush_messages) {
  with_partition([](PartitionWorld& world) -> task<void> {
    world.partition->set_group_commit(nullptr);
    storage::LogConfig config = world.partition->log().config();
    config.flush_messages = 1;
    world.partition->log().update_config(config);
    world.append(-1);
    co_await world.wait_for_append();
    world.partition->check_isr();  // reevaluates the high watermark during the flush
    EXPECT_FALSE(world.append_result);
    EXPECT_EQ(world.partition->log().high_watermark(), Offset(0));
    co_await world.clients.join();
    EXPECT_EQ(world.append_result->error, ErrorCode::none);
    EXPECT_EQ(world.partition->log().high_watermark(), Offset(1));
  });
}

// A topic with one replica and min.insync.replicas=2, a common cluster-wide default (KIP-966).
TEST(Partition, min_insync_replicas_is_capped_at_replication_factor) {
  with_partition([](PartitionWorld& world) -> task<void> {
    world.partition->set_min_insync_replicas(2);
    world.append(-1);
    co_await world.clients.join();
    EXPECT_EQ(world.append_result->error, ErrorCode::none) << world.append_result->message;
    world.become_leader(0, 1, {self, 2, 3});
    world.append(-1);
    co_await world.clients.join();
    EXPECT_EQ(world.append_result->error, ErrorCode::not_enough_replicas);
    world.append(1);
    co_await world.clients.join();
    EXPECT_EQ(world.append_result->error, ErrorCode::none);
  });
}

// Under min ISR, the controller may elect a replica outside the ISR without this leader knowing.
TEST(Partition, sole_isr_member_serves_without_controller_only_if_no_other_replica_is_eligible) {
  with_partition([](PartitionWorld& world) -> task<void> {
    const std::atomic<int64_t> long_ago{0};
    world.context.metadata_caught_up_us = &long_ago;
    world.become_leader(1, 1, {self, 2, 3});
    EXPECT_TRUE(world.partition->may_serve_as_leader()) << "a newly elected leader must serve clients";
    co_await runtime::sleep_ms(world.context.session_timeout_ms + 1);
    world.partition->set_min_insync_replicas(1);
    EXPECT_TRUE(world.partition->may_serve_as_leader());
    world.partition->set_min_insync_replicas(2);
    EXPECT_FALSE(world.partition->may_serve_as_leader());
    world.context.metadata_caught_up_us = nullptr;
  });
}

TEST(Partition, producer_does_not_wait_on_isolated_leader) {
  with_partition([](PartitionWorld& world) -> task<void> {
    const std::atomic<int64_t> long_ago{0};
    world.context.metadata_caught_up_us = &long_ago;
    world.become_leader(1, 1, {self, 2}, {self, 2});
    const int64_t start_ms = runtime::Shard::current().now_ms();
    world.append(-1, runtime::Shard::current().now_us() + 10 * world.context.session_timeout_ms * 1000);
    co_await world.clients.join();
    EXPECT_EQ(world.append_result->error, ErrorCode::not_leader_or_follower);
    EXPECT_LT(runtime::Shard::current().now_ms() - start_ms, 2 * world.context.session_timeout_ms);
    world.context.metadata_caught_up_us = nullptr;
  });
}

// If a deposed leader returned OFFSET_OUT_OF_RANGE, a consumer that has read from the new leader would reset its
// offset, and skip or reprocess records.
TEST(Partition, only_confirmed_leader_returns_offset_out_of_range) {
  with_partition([](PartitionWorld& world) -> task<void> {
    std::atomic<int64_t> metadata_caught_up_us{0};
    world.context.metadata_caught_up_us = &metadata_caught_up_us;
    world.become_leader(1, 1, {self, 2});
    const auto read = [&] { return world.partition->read(Offset(5), {.max_bytes = 1000}); };
    EXPECT_EQ((co_await read()).error, ErrorCode::not_leader_or_follower);
    metadata_caught_up_us = INT64_MAX;
    EXPECT_EQ((co_await read()).error, ErrorCode::offset_out_of_range);
    world.context.metadata_caught_up_us = nullptr;
  });
}

TEST(Partition, pending_produce_survives_epoch_bump_only_without_intervening_leader) {
  with_partition([](PartitionWorld& world) -> task<void> {
    world.append(-1);
    co_await world.wait_for_append();
    world.become_leader(1, 1);
    co_await world.clients.join();
    EXPECT_EQ(world.append_result->error, ErrorCode::none);
    world.append(-1);
    runtime::Signal never;
    while (world.partition->log().log_end_offset() == Offset(1))
      co_await never.wait_until(runtime::Shard::current().now_us() + 1);
    world.become_leader(3, 3);  // another broker may have led in epoch 2
    co_await world.clients.join();
    EXPECT_EQ(world.append_result->error, ErrorCode::not_leader_or_follower);
  });
}

TEST(Partition, produce_is_not_acknowledged_after_leadership_is_lost_and_regained) {
  with_partition([](PartitionWorld& world) -> task<void> {
    int32_t epoch = 0;
    runtime::Signal never;
    for (int64_t delay_us = 0;; ++delay_us) {  // until the append completes within the delay
      world.batch = one_record();
      world.append_result.reset();
      world.append(-1);
      co_await never.wait_until(runtime::Shard::current().now_us() + delay_us);
      if (world.append_result) break;
      epoch += 2;  // another broker may have led in between
      world.become_leader(epoch, epoch);
      co_await world.clients.join();
      EXPECT_EQ(world.append_result->error, ErrorCode::not_leader_or_follower) << "after " << delay_us << " us";
    }
  });
}

// If the new epoch started before the in-flight write completed, that record's epoch would contradict the leader epoch
// cache, and followers would truncate forever.
TEST(Partition, leader_epoch_starts_after_last_write_of_previous_epoch) {
  with_partition([](PartitionWorld& world) -> task<void> {
    const storage::Log& log = world.partition->log();
    world.append(-1);
    co_await world.clients.join();
    world.batch = one_record();
    world.append(-1);
    EXPECT_EQ(log.log_end_offset(), Offset(1)) << "the write completed too early for this test";
    metadata::Partition next;
    next.leader = self;
    next.leader_epoch = 1;
    co_await world.partition->fence_earlier_epochs(next);
    world.become_leader(1, 1);
    EXPECT_EQ(log.log_end_offset(), Offset(2));
    EXPECT_EQ(log.end_offset_for_epoch(LeaderEpoch(0))->end_offset, Offset(2));
    EXPECT_FALSE(world.partition->is_high_watermark_current());
    co_await world.clients.join();
    EXPECT_TRUE(world.partition->is_high_watermark_current());
  });
}

// A follower sends the log's latest epoch as its last fetched epoch. If it sent the new leader's epoch instead, the
// leader could not detect that the follower's last record diverges.
TEST(Partition, new_follower_keeps_epoch_of_its_last_record) {
  with_partition([](PartitionWorld& world) -> task<void> {
    world.append(-1);
    co_await world.clients.join();
    metadata::Partition next;
    next.leader = 2;
    next.leader_epoch = next.partition_epoch = 1;
    EXPECT_EQ(world.partition->apply_state(next), Partition::RoleChange::became_follower);
    EXPECT_EQ(world.partition->log().latest_epoch(), LeaderEpoch(0));
  });
}

// If a deposed leader finished a pending append, those records would be interleaved with the new leader's records.
TEST(Partition, deposed_leader_stops_writing) {
  with_partition([](PartitionWorld& world) -> task<void> {
    world.append(-1);  // suspends to write the leader epoch checkpoint before the record
    metadata::Partition next;
    next.leader = 2;
    next.leader_epoch = next.partition_epoch = 1;
    EXPECT_EQ(world.partition->apply_state(next), Partition::RoleChange::became_follower);
    co_await world.clients.join();
    EXPECT_EQ(world.append_result->error, ErrorCode::not_leader_or_follower);
    EXPECT_EQ(world.partition->log().log_end_offset(), Offset(0));
  });
}

TEST(Partition, pending_produce_fails_with_not_leader_when_partition_is_retired) {
  with_partition([](PartitionWorld& world) -> task<void> {
    world.append(-1);
    co_await world.wait_for_append();
    world.partition->retire();
    co_await world.clients.join();
    EXPECT_EQ(world.partition->log().high_watermark(), Offset(0));  // the request failed before the flush
    EXPECT_EQ(world.append_result->error, ErrorCode::not_leader_or_follower);
    EXPECT_EQ(world.append_result->base_offset, -1);
  });
}

TEST(Partition, retired_partition_does_not_acknowledge_unflushed_records) {
  with_partition([](PartitionWorld& world) -> task<void> {
    world.partition->retire();
    world.append(-1);
    co_await world.clients.join();
    EXPECT_EQ(world.append_result->error, ErrorCode::not_leader_or_follower);
    Bytes internal_batch = one_record();
    const auto appended = co_await world.partition->append_internal(internal_batch, LeaderEpoch(0));
    EXPECT_FALSE(appended);
    if (!appended) EXPECT_EQ(appended.error(), ErrorCode::not_leader_or_follower);
  });
}

// A handler may have found the partition before its topic was deleted, and append afterwards.
TEST(Partition, an_append_after_the_topics_metrics_were_retired_is_harmless) {
  with_partition([](PartitionWorld& world) -> task<void> {
    world.partition->retire();
    world.metrics.retire("bytes", {});
    world.metrics.retire("records", {});
    world.append(1);
    co_await world.clients.join();
    EXPECT_EQ(world.append_result->error, ErrorCode::not_leader_or_follower);
    EXPECT_EQ(world.metrics.counter("records", "").value(), 0U);  // a new topic with this name starts at 0
  });
}

TEST(Partition, retiring_partition_wakes_pending_and_late_fetches) {
  with_partition([](PartitionWorld& world) -> task<void> {
    const auto waiting = std::make_shared<FetchWatch>(runtime::Shard::current());
    world.partition->add_watch(waiting, false);
    EXPECT_FALSE(waiting->is_done());
    world.partition->retire();
    EXPECT_TRUE(waiting->is_done());
    // A fetch that looked up the partition earlier but adds its watch only now is woken when the partition is
    // destroyed.
    const auto late = std::make_shared<FetchWatch>(runtime::Shard::current());
    world.partition->add_watch(late, false);
    world.partition.reset();
    EXPECT_TRUE(late->is_done());
    co_return;
  });
}

TEST(Partition, a_producer_gets_request_timed_out_at_its_deadline) {
  with_partition([](PartitionWorld& world) -> task<void> {
    world.append(-1, runtime::Shard::current().now_us() + 1);
    co_await world.clients.join();
    EXPECT_EQ(world.append_result->error, ErrorCode::request_timed_out);
  });
}

TEST(Partition, mismatched_leader_epoch_is_fenced_or_unknown) {
  with_partition([](PartitionWorld& world) -> task<void> {
    world.become_leader(3, 1);
    EXPECT_EQ(world.partition->check_leader_epoch(3), ErrorCode::none);
    EXPECT_EQ(world.partition->check_leader_epoch(-1), ErrorCode::none);
    EXPECT_EQ(world.partition->check_leader_epoch(2), ErrorCode::fenced_leader_epoch);
    EXPECT_EQ(world.partition->check_leader_epoch(4), ErrorCode::unknown_leader_epoch);
    co_return;
  });
}

// Group commit skips logs that are being deleted, so a partition that kept requesting group commits would spin forever.
TEST(Partition, deleted_partition_does_not_request_group_commit) {
  with_partition([](PartitionWorld& world) -> task<void> {
    world.partition->retire();
    EXPECT_TRUE(co_await storage::LogMove::rename_directory(world.partition->log(),
                                                            "t-0.0123456789abcdef0123456789abcdef-delete"));
    world.append(1);
    co_await world.clients.join();
    co_await runtime::sleep_ms(1000);
  });
}

std::shared_ptr<FetchWatch> watch_as_follower(const PartitionWorld& world) {
  const auto watch = std::make_shared<FetchWatch>(runtime::Shard::current());
  world.partition->add_watch(watch, true);
  return watch;
}

TEST(Partition, isr_shrink_wakes_follower_fetch) {
  with_partition([](PartitionWorld& world) -> task<void> {
    world.become_leader(1, 1, {self, 2}, {self, 2});
    const auto watch = watch_as_follower(world);
    world.become_leader(1, 2, {self, 2}, {self});
    EXPECT_TRUE(watch->is_done());
    co_return;
  });
}

TEST(Partition, stale_fetch_makes_follower_session_report_its_offset_again) {
  with_partition([](PartitionWorld& world) -> task<void> {
    world.become_leader(1, 1, {self, 2}, {self, 2});
    world.append(-1);
    co_await world.wait_for_append();
    const ReadOptions options{.max_bytes = 1000, .follower = FollowerIdentity{.broker = 2}};
    (void)co_await world.partition->read(Offset(1), options);
    co_await world.clients.join();
    const auto watch = watch_as_follower(world);
    EXPECT_TRUE((co_await world.partition->read(Offset(1), options)).is_idle);
    EXPECT_FALSE(watch->is_done());
    (void)co_await world.partition->read(Offset(0), options);
    EXPECT_TRUE(watch->is_done());
  });
}

TEST(Partition, a_commit_wakes_followers_only_if_consumers_read_from_them) {
  with_partition([](PartitionWorld& world) -> task<void> {
    world.become_leader(1, 1, {self, 2}, {self, 2});
    for (const int64_t end : {1, 2}) {
      if (end == 2) world.partition->mark_consumer_redirected();
      world.append(-1);
      co_await runtime::sleep_ms(1000);
      const auto watch = watch_as_follower(world);
      (void)co_await world.partition->read(Offset(end), {.follower = FollowerIdentity{.broker = 2}});
      co_await world.clients.join();
      EXPECT_EQ(watch->is_done(), end == 2);
    }
  });
}

}  // namespace
}  // namespace moldau::replicas
