// Tests the two operations that move the local start offset, with a kill or a power loss at every step.
#include "storage/log/log_tiering.h"

#include "protocol/batch_builder.h"
#include "storage/log/tiering.h"
#include "storage/producers/producer_snapshot.h"
#include "storage/simulated_world_for_test.h"

namespace moldau::storage::test {
namespace {

using runtime::task;

// A tiered log with one flushed batch per segment. Producer `offset` wrote the record at `offset`, in that leader
// epoch.
struct TieredLogWorld : SimulatedLogWorld {
  explicit TieredLogWorld(uint64_t seed) : SimulatedLogWorld(seed) {
    options.config.is_tiered = true;
    options.config.segment_bytes = 100;
    options.config.flush_messages = 1;
    node.disk_faults = {.deferred = 1, .slow = 0};
  }

  static task<void> fill(Log& log, int end) {
    for (int offset = 0; offset < end; ++offset) {
      protocol::BatchBuilder builder(
          {.producer_id = ProducerId(offset), .producer_epoch = ProducerEpoch(0), .base_sequence = 0});
      builder.append(log.expiry_now_ms(), std::nullopt, as_bytes("value"));
      Bytes batch = builder.finish();
      EXPECT_TRUE(co_await log.append_as_leader({.records = batch, .leader_epoch = LeaderEpoch(offset)}));
    }
    log.update_high_watermark(log.log_end_offset());
  }

  // Fills the log, and stops the process `steps` events into `operation`. Returns whether that had finished.
  bool interrupt(int end, const Scenario& operation, int steps, bool loses_power) {
    bool is_filled = false;
    start([&](Log& log) -> task<void> {
      co_await fill(log, end);
      is_filled = true;
      co_await operation(log);
    });
    EXPECT_TRUE(world.run_until([&] { return is_filled; }, timeout_us));
    for (int i = 0; i < steps && !is_finished; ++i) world.step();
    loses_power ? simulate_power_loss() : kill();
    return is_finished;
  }
};

void expect_history_up_to(const Log& log, int end) {
  EXPECT_EQ(log.log_start_offset(), Offset(0));
  EXPECT_EQ(log.log_end_offset(), Offset(end));
  EXPECT_FALSE(log.corruption().is_corrupt());
  EXPECT_EQ(log.producers().producer_count(), static_cast<size_t>(end));
  for (int offset = 0; offset < end; ++offset)
    EXPECT_EQ(log.leader_epochs().epoch_of(Offset(offset)), LeaderEpoch(offset));
}

TEST(LogTiering, deleting_local_segments_keeps_epochs_and_producers_through_a_crash_at_any_step) {
  const auto offload = [](Log& log) -> task<void> {
    EXPECT_EQ((co_await LogTiering::delete_local_segments(log, {Offset(0), Offset(3), LeaderEpoch(2)})).value_or(0), 3);
  };
  for (const bool loses_power : {false, true})
    for (int steps = 0, finished = 0; finished < 5 && !::testing::Test::HasFailure(); ++steps) {
      SCOPED_TRACE(fmt::format("{} steps, power loss {}", steps, loses_power));
      TieredLogWorld world(static_cast<uint64_t>(steps));
      finished += static_cast<int>(world.interrupt(5, offload, steps, loses_power));
      world.run([](Log& log) -> task<void> {
        expect_history_up_to(log, 5);
        EXPECT_LE(log.local_start_offset(), Offset(3));
        co_return;
      });
    }
}

// A power loss can tear any snapshot but the latest, which is the only one that recovery reads.
TEST(LogTiering, deleting_local_segments_replaces_a_torn_snapshot) {
  TieredLogWorld world(1);
  world.run([&](Log& log) -> task<void> {
    co_await TieredLogWorld::fill(log, 6);
    for (const int offset : {3, 4})
      EXPECT_TRUE(co_await runtime::write_file_atomically(
          log.environment().files(), file_path(log.directory(), Offset(offset), FileKind::producer_snapshot), Bytes()));
    EXPECT_TRUE(co_await LogTiering::delete_local_segments(log, {Offset(0), Offset(3), LeaderEpoch(2)}));
    EXPECT_EQ(decode_snapshot((co_await LogTiering::producers_at(log, Offset(4))).value()).value().size(), 4U);
  });
}

TEST(LogTiering, starting_after_remote_segments_takes_effect_at_once_or_not_at_all) {
  RemotePrefix prefix{.log_start = Offset(0), .end = Offset(6)};
  TieredLogWorld(1).run([&](Log& leader) -> task<void> {
    co_await TieredLogWorld::fill(leader, 7);
    prefix.epochs = leader.leader_epochs();
    prefix.producer_snapshot = (co_await LogTiering::producers_at(leader, prefix.end)).value();
  });
  const auto skip_ahead = [&](Log& log) -> task<void> { EXPECT_TRUE(co_await LogTiering::start_after(log, prefix)); };
  for (const bool loses_power : {false, true})
    for (int steps = 0, finished = 0; finished < 5 && !::testing::Test::HasFailure(); ++steps) {
      SCOPED_TRACE(fmt::format("{} steps, power loss {}", steps, loses_power));
      TieredLogWorld world(static_cast<uint64_t>(steps));
      const bool has_finished = world.interrupt(3, skip_ahead, steps, loses_power);
      finished += static_cast<int>(has_finished);
      world.run([&](Log& log) -> task<void> {
        const bool has_started = has_finished || log.log_end_offset() > Offset(3);
        expect_history_up_to(log, has_started ? 6 : static_cast<int>(log.log_end_offset().value()));
        EXPECT_EQ(log.local_start_offset(), Offset(has_started ? 6 : 0));
        co_return;
      });
    }
}

}  // namespace
}  // namespace moldau::storage::test
