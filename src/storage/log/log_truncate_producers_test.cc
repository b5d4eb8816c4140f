// Truncation discards the producer state of the truncated records, both in memory and on disk.
#include "base/rounds_for_test.h"
#include "storage/log/log_for_test.h"
#include "storage/simulated_world_for_test.h"

namespace moldau::storage::test {
namespace {

using runtime::task;

constexpr ProducerId old_producer(7);
constexpr ProducerId new_producer(8);

task<AppendInfo> write(Log& log, ProducerId producer, int32_t sequence) {
  Bytes batch = batch_of(1, log.environment().wall_clock_ms(),
                         {.producer_id = producer, .producer_epoch = ProducerEpoch(0), .base_sequence = sequence});
  const auto written = co_await log.append_as_leader({.records = batch, .leader_epoch = LeaderEpoch(1)});
  EXPECT_TRUE(written) << written.error().message;
  co_return written.value_or(AppendInfo());
}

// Flushes eleven records with snapshots at offsets 6 and 10, truncates to offset 4, then appends and flushes eight
// different records in the same leader epoch.
task<void> truncate_and_replace_records(Log& log) {
  for (int32_t sequence = 0; sequence < 11; ++sequence) {
    if (sequence == 6) EXPECT_TRUE(co_await log.take_producer_snapshot());
    if (sequence == 10) EXPECT_TRUE(co_await log.roll());
    co_await write(log, old_producer, sequence);
  }
  EXPECT_TRUE(co_await log.flush());
  EXPECT_TRUE(co_await log.truncate_to(Offset(4)));
  for (int32_t sequence = 0; sequence < 8; ++sequence) co_await write(log, new_producer, sequence);
  EXPECT_TRUE(co_await log.flush());
  EXPECT_EQ(log.recovery_point(), Offset(12));
}

// Checks that both producers can continue and that their retries are detected as duplicates.
task<void> expect_producers_resume(Log& log) {
  EXPECT_EQ(log.log_end_offset(), Offset(12));
  EXPECT_TRUE((co_await write(log, old_producer, 3)).is_duplicate);
  EXPECT_FALSE((co_await write(log, old_producer, 4)).is_duplicate);
  for (int32_t sequence = 3; sequence < 8; ++sequence)
    EXPECT_TRUE((co_await write(log, new_producer, sequence)).is_duplicate);
  EXPECT_FALSE((co_await write(log, new_producer, 8)).is_duplicate);
}

std::vector<std::string> snapshots_on(const runtime::simulated::Disk& disk) {
  std::vector<std::string> found = disk.files("/data/t-0");
  std::erase_if(found, [](const std::string& path) { return !path.ends_with(".snapshot"); });
  return found;
}

// This test checks the snapshot files directly, because recovery after a power loss rereads the last segment and would
// skip a stale snapshot. A stale snapshot is still harmful on a file system that reorders directory updates, or to a
// reader that trusts the latest snapshot.
TEST(LogTruncateProducers, truncated_snapshots_do_not_reappear_after_power_loss) {
  for (uint64_t seed = 0; seed < rounds_for_test(60) && !testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    SimulatedLogWorld world(seed);
    world.options.producers.producer_id_expiration_ms = INT64_MAX;
    world.run_until_idle(truncate_and_replace_records);
    world.simulate_power_loss();
    EXPECT_EQ(snapshots_on(world.node.disk), std::vector<std::string>{"/data/t-0/00000000000000000004.snapshot"});
    world.options.recovery_point = Offset(12);
    world.run(expect_producers_resume);
  }
}

// A snapshot is taken while the log end offset is past the last record. After a crash, the log ends at that record and
// the snapshot is deleted. A later shutdown snapshot at the same offset must be kept.
TEST(LogTruncateProducers, shutdown_snapshot_is_kept_at_offset_of_discarded_snapshot) {
  SimulatedLogWorld world(1);
  world.run_until_idle([](Log& log) -> task<void> {
    Bytes batch = batch_of(2);
    EXPECT_TRUE(co_await log.append_as_leader({.records = batch, .leader_epoch = LeaderEpoch(1)}));
    EXPECT_TRUE(co_await log.truncate_to(Offset(1)));
    EXPECT_TRUE(co_await log.take_producer_snapshot());
  });
  world.kill();
  world.options.crashed_without_reboot = true;
  world.run([](Log& log) -> task<void> {
    EXPECT_EQ(log.log_end_offset(), Offset(0));
    co_await write(log, new_producer, 0);
    EXPECT_TRUE(co_await log.close());
  });
  world.options.crashed_without_reboot = false;
  world.options.had_clean_shutdown = true;
  world.run([](Log& log) -> task<void> { EXPECT_TRUE((co_await write(log, new_producer, 0)).is_duplicate); });
}

// A snapshot found at the log end offset on startup becomes a segment's base snapshot, and is deleted with that
// segment. It must not be confused with a later shutdown snapshot at the same offset.
TEST(LogTruncateProducers, shutdown_snapshot_is_kept_at_offset_of_truncated_segment) {
  SimulatedLogWorld world(1);
  world.run_until_idle([](Log& log) -> task<void> {
    co_await write(log, old_producer, 0);
    EXPECT_TRUE(co_await log.take_producer_snapshot());
  });
  world.kill();
  world.options.crashed_without_reboot = true;
  world.run([](Log& log) -> task<void> {
    EXPECT_TRUE(co_await log.roll());
    EXPECT_TRUE(co_await log.truncate_to(Offset(0)));
    co_await write(log, new_producer, 0);
    EXPECT_TRUE(co_await log.close());
  });
  world.options.crashed_without_reboot = false;
  world.options.had_clean_shutdown = true;
  world.run([](Log& log) -> task<void> { EXPECT_TRUE((co_await write(log, new_producer, 0)).is_duplicate); });
}

task<void> abort_transaction(Log& log) {
  protocol::BatchOptions options{
      .producer_id = old_producer, .producer_epoch = ProducerEpoch(0), .base_sequence = 0, .is_transactional = true};
  Bytes records = batch_of(2, log.environment().wall_clock_ms(), options);
  const auto written = co_await log.append_as_leader({.records = records, .leader_epoch = LeaderEpoch(1)});
  EXPECT_TRUE(written) << written.error().message;
  options.is_control = true;
  options.base_sequence = -1;
  protocol::BatchBuilder builder(options);
  builder.append(log.environment().wall_clock_ms(), from_hex("00000000"), from_hex("000000000001"));
  Bytes marker = builder.finish();
  EXPECT_TRUE(co_await log.append_as_leader({.records = marker,
                                             .leader_epoch = LeaderEpoch(1),
                                             .origin = AppendOrigin::coordinator,
                                             .transaction_version = 1}));
  EXPECT_TRUE(co_await log.take_producer_snapshot());
}

// Wherever a crash interrupts a truncation, an abort marker that survives must still have its transaction index entry.
TEST(LogTruncateProducers, crash_during_truncation_does_not_expose_aborted_records) {
  for (uint64_t round = 0; round < rounds_for_test(600); ++round) {
    const uint64_t steps = round % 30;
    SCOPED_TRACE(fmt::format("{} steps of seed {}", steps, round));
    SimulatedLogWorld world(round);
    world.options.producers.verify_transactions = false;
    bool is_truncating = false;
    world.start([&](Log& log) -> task<void> {
      co_await abort_transaction(log);
      is_truncating = true;
      EXPECT_TRUE(co_await log.truncate_to(Offset(1)));
    });
    EXPECT_TRUE(world.world.run_until([&] { return is_truncating; }, SimulatedLogWorld::timeout_us));
    for (uint64_t i = 0; i < steps && !world.is_finished; ++i) world.world.step();
    world.kill();
    world.options.crashed_without_reboot = true;
    world.run([](Log& log) -> task<void> {
      log.update_high_watermark(log.log_end_offset());
      if (log.last_stable_offset() == Offset(0)) co_return;
      const auto read = co_await log.read(Offset(0), 1'000'000, true, ReadIsolation::committed);
      EXPECT_TRUE(read && read->aborted.size() == 1) << fmt::format("log end offset {}", log.log_end_offset());
    });
  }
}

}  // namespace
}  // namespace moldau::storage::test
