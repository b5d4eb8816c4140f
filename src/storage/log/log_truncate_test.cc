// Truncated records never reappear, and truncation removes nothing else.
#include <algorithm>
#include <utility>

#include "base/rounds_for_test.h"
#include "storage/log/log_for_test.h"
#include "storage/simulated_world_for_test.h"

namespace moldau::storage::test {
namespace {

using runtime::task;

// The commit marker is replicated, so the records must stay visible after the producer state is rebuilt.
TEST(LogTruncate, last_stable_offset_does_not_regress_below_high_watermark) {
  LogWorld world;
  world.open();
  protocol::BatchOptions options{
      .producer_id = ProducerId(7), .producer_epoch = ProducerEpoch(0), .base_sequence = 0, .is_transactional = true};
  ASSERT_TRUE(append(world, batch_of(2, MemoryEnvironment::first_clock_ms, options)));
  options.is_control = true;
  options.base_sequence = -1;
  protocol::BatchBuilder marker(options);
  marker.append(MemoryEnvironment::first_clock_ms, from_hex("00000001"), from_hex("000000000001"));
  Bytes bytes = marker.finish();
  ASSERT_TRUE(now(
      world.log->append_as_leader({.records = bytes, .origin = AppendOrigin::coordinator, .transaction_version = 1})));
  ASSERT_TRUE(append(world, batch_of(1)));
  ASSERT_TRUE(append(world, batch_of(1)));
  world.log->update_high_watermark(Offset(3));
  ASSERT_EQ(world.log->last_stable_offset(), Offset(3));
  ASSERT_TRUE(now(world.log->truncate_to(Offset(4))));
  EXPECT_EQ(world.log->high_watermark(), Offset(3));
  EXPECT_EQ(world.log->last_stable_offset(), Offset(3));
}

// A simulated log with three batches per segment.
struct SmallSegmentsWorld : SimulatedLogWorld {
  explicit SmallSegmentsWorld(uint64_t seed) : SimulatedLogWorld(seed) { options.config.segment_bytes = 300; }
};

task<void> write(Log& log, int count, int32_t leader_epoch) {
  for (int i = 0; i < count; ++i) {
    Bytes batch = batch_of(1);
    EXPECT_TRUE(co_await log.append_as_leader({.records = batch, .leader_epoch = LeaderEpoch(leader_epoch)}));
  }
}

// Reopens the log and returns the leader epochs of the records below `end`.
std::vector<int32_t> recovered_epochs(SimulatedLogWorld& world, Offset recovery_point, bool crashed_without_reboot,
                                      Offset end = Offset(INT64_MAX)) {
  world.options.recovery_point = recovery_point;
  world.options.crashed_without_reboot = crashed_without_reboot;
  std::vector<int32_t> epochs;
  world.run([&epochs, end](Log& log) -> task<void> {
    for (Offset at(0); at < std::min(end, log.log_end_offset()); at = at + 1) {
      const auto read = co_await log.read(at, 1, true, ReadIsolation::log_end);
      EXPECT_TRUE(read && read->file);
      if (!read || !read->file) break;
      EXPECT_EQ(read->first_batch_offset, at) << "offset gap";
      if (read->first_batch_offset != at) break;
      Bytes bytes(read->size_bytes);
      EXPECT_TRUE(co_await read->file->read_at(read->position, bytes));
      epochs.push_back(protocol::read_batch_header(bytes).leader_epoch.value());
    }
  });
  return epochs;
}

// Flushes eleven records, truncates to offset 4, and appends two records in a new epoch. The new records have the same
// size as the truncated records, so they line up with the old batches in the file. The node crashes after `steps`
// simulation steps. Returns the recovered leader epochs; `is_done` reports whether the truncation had completed.
std::vector<int32_t> epochs_after_crash(uint64_t seed, uint64_t steps, bool is_power_loss, bool& is_done) {
  SmallSegmentsWorld world(seed);
  bool has_started = false;
  is_done = false;
  world.start([&](Log& log) -> task<void> {
    co_await write(log, 11, 1);
    EXPECT_TRUE(co_await log.flush());
    has_started = true;
    EXPECT_TRUE(co_await log.truncate_to(Offset(4)));
    is_done = true;
    co_await write(log, 2, 2);
  });
  EXPECT_TRUE(world.world.run_until([&] { return has_started; }, SimulatedLogWorld::timeout_us));
  for (uint64_t i = 0; i < steps && !world.is_finished; ++i) world.world.step();
  if (is_power_loss)
    world.simulate_power_loss();
  else
    world.kill();
  return recovered_epochs(world, Offset(4), !is_power_loss);
}

TEST(LogTruncate, truncated_records_do_not_reappear_after_power_loss) {
  for (uint64_t seed = 0; seed < rounds_for_test(60) && !testing::Test::HasFailure(); ++seed)
    for (uint64_t steps = 0; steps < 120 && !testing::Test::HasFailure(); steps += 3) {
      bool is_done = false;
      const std::vector<int32_t> epochs = epochs_after_crash(seed, steps, true, is_done);
      EXPECT_GE(epochs.size(), 4U);
      EXPECT_TRUE(std::ranges::is_sorted(epochs))
          << "truncated records follow new records, seed " << seed << ", " << steps << " steps";
      if (is_done && epochs.size() > 4) EXPECT_EQ(epochs[4], 2) << "seed " << seed << ", " << steps << " steps";
    }
}

// DeleteRecords only hides records. A power loss leaves the old log start offset in the checkpoint, so recovery also
// reads the hidden records.
TEST(LogTruncate, flushed_records_after_deleted_records_survive_power_loss) {
  for (uint64_t seed = 0; seed < rounds_for_test(60) && !testing::Test::HasFailure(); ++seed) {
    SmallSegmentsWorld world(seed);
    world.run_until_idle([](Log& log) -> task<void> {
      // When the records are deleted, the second segment's flush is still queued after the first segment's flush.
      for (int i = 0; i < 2; ++i) {
        co_await write(log, 2, 1);
        EXPECT_TRUE(co_await log.roll());
      }
      log.update_high_watermark(log.log_end_offset());
      EXPECT_TRUE(co_await log.delete_records_before(Offset(4)));
      co_await write(log, 1, 1);
      EXPECT_TRUE(co_await log.flush());
    });
    world.simulate_power_loss();
    EXPECT_EQ(recovered_epochs(world, Offset(0), false).size(), 5U) << "seed " << seed;
  }
}

// Two segments are deleted before being flushed, and could reappear as empty files after a power loss. Empty segments
// below the recovery point would look like corruption, and recovery would move all later segments to `.damaged` files.
TEST(LogTruncate, deleted_unflushed_segments_do_not_reappear_below_recovery_point) {
  for (uint64_t seed = 0; seed < rounds_for_test(60) && !testing::Test::HasFailure(); ++seed) {
    SmallSegmentsWorld world(seed);
    bool is_removed = false;
    world.run_until_idle([&](Log& log) -> task<void> {
      co_await write(log, 2, 1);
      // Delay the first segment's flush so that the second is deleted before it is flushed.
      const auto saved_latency_us = std::exchange(world.node.disk_faults.max_latency_us, 60'000'000);
      EXPECT_TRUE(co_await log.roll());
      co_await runtime::sleep_ms(1);
      world.node.disk_faults.max_latency_us = saved_latency_us;
      co_await write(log, 2, 1);
      EXPECT_TRUE(co_await log.roll());
      log.update_high_watermark(log.log_end_offset());
      EXPECT_TRUE(co_await log.delete_records_before(Offset(4)));
      is_removed = (co_await log.delete_old_segments()).value_or(0) == 2;
      EXPECT_TRUE(co_await log.flush());
      EXPECT_EQ(log.recovery_point(), Offset(4));
      co_await write(log, 1, 1);
    });
    world.simulate_power_loss();
    ASSERT_TRUE(is_removed);
    world.options.recovery_point = Offset(4);
    world.run([](Log&) { return runtime::ready(); });
    if (!world.report.corruption.empty()) ADD_FAILURE() << world.report.corruption.front();
  }
}

// The flush starts at the old log end offset, and finishes after new records have reached that offset again.
TEST(LogTruncate, concurrent_flush_does_not_mark_later_appends_durable) {
  for (uint64_t seed = 0; seed < rounds_for_test(60) && !testing::Test::HasFailure(); ++seed) {
    SmallSegmentsWorld world(seed);
    world.node.disk_faults.deferred = 0.7;
    Offset durable(0);
    world.run_until_idle([&durable](Log& log) -> task<void> {
      co_await write(log, 11, 1);
      runtime::Scope concurrent;
      concurrent.spawn([](Log& target) -> task<void> { EXPECT_TRUE(co_await target.truncate_to(Offset(4))); }(log));
      for (int i = 0; i < 5; ++i) {
        concurrent.spawn([](Log& target) -> task<void> { EXPECT_TRUE(co_await target.flush()); }(log));
        co_await runtime::yield();
      }
      while (log.log_end_offset() != Offset(4)) co_await runtime::yield();
      co_await write(log, 7, 2);
      co_await concurrent.join();
      durable = log.durable_end_offset();
    });
    world.simulate_power_loss();
    EXPECT_EQ(std::ssize(recovered_epochs(world, Offset(0), false, durable)), durable.value()) << "seed " << seed;
  }
}

// The scrubber, the cleaner and readers access a log without taking its mutex.
TEST(LogTruncate, log_always_has_segment_during_full_truncation) {
  for (uint64_t seed = 0; seed < rounds_for_test(60) && !testing::Test::HasFailure(); ++seed) {
    SmallSegmentsWorld world(seed);
    world.node.disk_faults.deferred = 0.7;
    world.run_until_idle([](Log& log) -> task<void> {
      co_await write(log, 11, 1);
      runtime::Scope concurrent;
      concurrent.spawn(
          [](Log& target) -> task<void> { EXPECT_TRUE(co_await target.truncate_fully_and_start_at(Offset(20))); }(log));
      while (log.log_end_offset() != Offset(20)) {
        EXPECT_FALSE(log.segments_between(Offset(0), log.active_base_offset() + 1).empty());
        const auto read = co_await log.read(Offset(5), 1, true, ReadIsolation::log_end);
        if (!read) EXPECT_EQ(read.error().code, protocol::ErrorCode::offset_out_of_range) << read.error().message;
        co_await runtime::yield();
      }
      co_await concurrent.join();
      EXPECT_EQ(log.active_base_offset(), Offset(20));
      EXPECT_FALSE(log.is_offline());
      co_await write(log, 1, 2);
    });
  }
}

TEST(LogTruncate, crash_during_truncation_leaves_no_gap) {
  for (uint64_t steps = 0; steps < 120 && !testing::Test::HasFailure(); ++steps) {
    bool is_done = false;
    EXPECT_TRUE(std::ranges::is_sorted(epochs_after_crash(1, steps, false, is_done))) << steps << " steps";
  }
}

}  // namespace
}  // namespace moldau::storage::test
