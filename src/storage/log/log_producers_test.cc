// Producer state is restored correctly after a restart or truncation, even if the producers' records were deleted,
// compacted or truncated.
#include <gtest/gtest.h>

#include "base/log.h"
#include "storage/compaction/cleanable_log.h"
#include "storage/log/log_for_test.h"
#include "storage/log/log_integrity.h"
#include "storage/log/log_repair.h"

namespace moldau::storage::test {
namespace {

constexpr ProducerId producer(7);
constexpr int64_t time_ms = 1'750'000'000'000;

Bytes test_producer_batch(int count, int32_t sequence, bool is_transactional = false, int16_t epoch = 0) {
  return batch_of(count, time_ms,
                  {.producer_id = producer,
                   .producer_epoch = ProducerEpoch(epoch),
                   .base_sequence = sequence,
                   .is_transactional = is_transactional});
}

void end_transaction(LogWorld& world, bool is_commit, int version) {
  protocol::BatchBuilder marker({.producer_id = producer,
                                 .producer_epoch = ProducerEpoch(version == 2 ? 1 : 0),
                                 .is_transactional = true,
                                 .is_control = true});
  marker.append(time_ms, from_hex(is_commit ? "00000001" : "00000000"), from_hex("000000000001"));
  Bytes bytes = marker.finish();
  ASSERT_TRUE(now(world.log->append_as_leader(
      {.records = bytes, .origin = AppendOrigin::coordinator, .transaction_version = version})));
}

void crash_and_reopen(LogWorld& world, bool crashed_without_reboot, Offset recovery_point, Offset log_start) {
  world.crash();
  LogOptions options = world.options();
  options.crashed_without_reboot = crashed_without_reboot;
  options.recovery_point = recovery_point;
  options.log_start_offset = log_start;
  world.open(std::move(options));
  world.log->update_high_watermark(world.log->log_end_offset());
}

// Recovery must replay the batch that contains the log start offset, and earlier batches in the first segment.
TEST(LogProducers, transaction_started_below_log_start_offset_stays_open_after_crash) {
  for (const bool crashed_without_reboot : {true, false}) {
    LogWorld world;
    world.open();
    ASSERT_TRUE(append(world, test_producer_batch(3, 0, true)));
    ASSERT_TRUE(append(world, batch_of(2)));
    world.log->update_high_watermark(Offset(5));
    ASSERT_TRUE(now(world.log->delete_records_before(Offset(1))));
    ASSERT_EQ(world.log->last_stable_offset(), Offset(1));
    crash_and_reopen(world, crashed_without_reboot, Offset(0), Offset(1));
    EXPECT_EQ(world.log->last_stable_offset(), Offset(1)) << "records of an open transaction are visible";
    const auto retry = append(world, test_producer_batch(3, 0, true));
    ASSERT_TRUE(retry) << retry.error().message;
    EXPECT_TRUE(retry->is_duplicate);
  }
}

TEST(LogProducers, lost_tail_warns_only_of_a_transaction_without_a_marker) {
  LogWorld world;
  world.open();
  int warnings = 0;
  set_log_sink([&](LogLevel, std::string_view line) { warnings += line.contains("is open after a power loss"); });
  EXPECT_TRUE(append(world, test_producer_batch(1, 0, true)));
  for (const bool has_ended : {false, true}) {
    if (has_ended) end_transaction(world, true, 1);
    LogIntegrity::expect_lost_tail(*world.log);
    LogIntegrity::accept_lost_tail(*world.log);
    EXPECT_EQ(warnings, 1);
  }
  set_log_sink(nullptr);
}

TEST(LogProducers, producer_with_all_records_deleted_survives_restart) {
  LogWorld world;
  world.open();
  ASSERT_TRUE(append(world, test_producer_batch(1, 0)));
  world.log->update_high_watermark(Offset(1));
  ASSERT_TRUE(now(world.log->delete_records_before(Offset(1))));
  ASSERT_TRUE(now(world.log->flush()));
  ASSERT_TRUE(now(world.log->close()));
  world.reopen(true, Offset(1), Offset(1), Offset(1));
  const auto retry = append(world, test_producer_batch(1, 0));
  ASSERT_TRUE(retry) << retry.error().message;
  EXPECT_TRUE(retry->is_duplicate);
}

// A producer that mirrors old records preserves their timestamps, but is still active.
TEST(LogProducers, detects_duplicate_regardless_of_record_age) {
  LogWorld world;
  world.environment.advance_ms(2 * world.producers.producer_id_expiration_ms);
  world.open();
  const auto expect_duplicate = [&world](const char* when) {
    const auto retry = append(world, test_producer_batch(1, 0));
    ASSERT_TRUE(retry) << retry.error().message;
    EXPECT_TRUE(retry->is_duplicate) << when;
  };
  ASSERT_TRUE(append(world, test_producer_batch(1, 0)));
  world.log->expire_producers();
  expect_duplicate("after producer expiration");
  crash_and_reopen(world, true, Offset(0), Offset(0));
  expect_duplicate("after a process crash");
  ASSERT_TRUE(now(world.log->roll()));
  crash_and_reopen(world, true, Offset(0), Offset(0));
  expect_duplicate("after a process crash, from a closed segment");
  crash_and_reopen(world, false, Offset(0), Offset(0));
  expect_duplicate("after a power loss");
  ASSERT_TRUE(now(world.log->flush()));
  ASSERT_TRUE(now(world.log->close()));
  world.reopen(true, Offset(1), Offset(0), Offset(1));
  expect_duplicate("after a clean shutdown");
  ASSERT_TRUE(append(world, batch_of(1)));
  ASSERT_TRUE(now(world.log->truncate_to(Offset(1))));
  world.log->expire_producers();
  expect_duplicate("after a truncation");
  world.environment.clock_ms += world.producers.producer_id_expiration_ms;
  world.log->expire_producers();
  EXPECT_EQ(world.log->producers().find(producer), nullptr) << "idle for longer than producer.id.expiration.ms";
  ASSERT_TRUE(now(world.log->close()));
  world.reopen(true, Offset(1), Offset(0), Offset(1));
  EXPECT_EQ(world.log->producers().find(producer), nullptr) << "a restart must not restore an expired producer";
}

// The latest producer snapshot is past the log end offset, which a process crash cannot cause. Full recovery must start
// from an earlier snapshot.
TEST(LogProducers, snapshot_past_log_end_offset_falls_back_to_earlier_snapshot) {
  LogWorld world;
  world.open();
  ASSERT_TRUE(append(world, test_producer_batch(1, 0)));
  ASSERT_TRUE(now(world.log->roll()));
  ASSERT_TRUE(append(world, batch_of(2)));
  ASSERT_TRUE(now(world.log->roll()));
  world.log->update_high_watermark(Offset(3));
  ASSERT_TRUE(now(world.log->delete_records_before(Offset(1))));
  ASSERT_TRUE(now(world.log->delete_old_segments()));
  const Bytes last = batch_of(1);
  ASSERT_TRUE(append(world, last));
  ASSERT_TRUE(now(world.log->take_producer_snapshot()));
  world.crash();
  world.environment.disk.files.at(world.path("00000000000000000003.log"))->bytes.clear();
  crash_and_reopen(world, true, Offset(1), Offset(1));
  ASSERT_EQ(world.log->log_end_offset(), Offset(3));
  const auto retry = append(world, test_producer_batch(1, 0));
  ASSERT_TRUE(retry) << retry.error().message;
  EXPECT_TRUE(retry->is_duplicate);
}

// A transaction version 2 marker bumps the producer epoch (KIP-890). Truncating the marker must undo the bump.
TEST(LogProducers, truncating_marker_reverts_epoch_bump) {
  LogWorld world;
  world.open();
  ASSERT_TRUE(append(world, batch_of(1)));
  ASSERT_TRUE(append(world, test_producer_batch(2, 0, true)));
  end_transaction(world, true, 2);
  ASSERT_TRUE(now(world.log->take_producer_snapshot()));
  ASSERT_TRUE(now(world.log->truncate_to(Offset(1))));
  EXPECT_EQ(world.log->producers().find(producer), nullptr);
  const auto retry = append(world, test_producer_batch(2, 0, true));
  ASSERT_TRUE(retry) << retry.error().message;
  EXPECT_EQ(retry->first_offset, Offset(1));
}

TEST(LogProducers, sequence_reset_within_epoch_discards_earlier_batches) {
  LogWorld world;
  world.open();
  ASSERT_TRUE(append(world, test_producer_batch(2, 0)));
  ASSERT_TRUE(append(world, test_producer_batch(2, 2)));
  ASSERT_TRUE(now(world.log->roll()));
  // Let the producer expire.
  world.crash();
  LogOptions options = world.options();
  world.environment.clock_ms += 1000;
  options.producers.producer_id_expiration_ms = 1;
  options.had_clean_shutdown = true;
  options.recovery_point = Offset(4);
  world.open(std::move(options));
  ASSERT_EQ(world.log->producers().find(producer), nullptr);
  ASSERT_TRUE(append(world, test_producer_batch(2, 0)));
  crash_and_reopen(world, false, Offset(4), Offset(0));
  const auto next = append(world, test_producer_batch(2, 2));
  ASSERT_TRUE(next) << next.error().message;
  EXPECT_FALSE(next->is_duplicate) << "mistaken for a duplicate of an older batch and dropped";
}

// The producer snapshot shows an open transaction, but the transaction's records were deleted and its marker was
// compacted away before the crash.
TEST(LogProducers, transaction_with_compacted_marker_does_not_block_last_stable_offset) {
  LogWorld world;
  world.config.is_compacted = true;
  world.config.delete_retention_ms = 0;
  world.open();
  ASSERT_TRUE(append(world, test_producer_batch(2, 0, true)));
  ASSERT_TRUE(now(world.log->roll()));  // writes a snapshot
  end_transaction(world, false, 2);
  ASSERT_TRUE(append(world, test_producer_batch(1, 0, false, 1)));
  ASSERT_TRUE(now(world.log->roll()));
  ASSERT_TRUE(append(world, batch_of(1)));
  world.log->update_high_watermark(Offset(5));
  ASSERT_TRUE(now(world.log->delete_records_before(Offset(2))));
  ASSERT_TRUE(now(world.log->delete_old_segments()));
  for (int round = 0; round < 3; ++round) {
    world.environment.clock_ms += 1000;
    ASSERT_TRUE(now(clean_log(*world.log, {.first_dirty_offset = Offset(2), .first_uncleanable_offset = Offset(4)},
                              CleaningOptions{})));
  }
  ASSERT_EQ(world.log->last_stable_offset(), Offset(5));
  world.crash();
  std::erase_if(world.environment.disk.files, [](const auto& file) { return file.first.ends_with("4.snapshot"); });
  crash_and_reopen(world, false, Offset(2), Offset(2));
  EXPECT_EQ(world.log->last_stable_offset(), Offset(5)) << "a completed transaction blocks the last stable offset";
}

// While the segment is corrupt, nobody can tell whether it still has the transaction's batch.
TEST(LogProducers, repair_ends_a_transaction_whose_marker_was_compacted) {
  LogWorld world;
  world.config.is_compacted = true;
  world.config.delete_retention_ms = 0;
  world.producers.producer_id_expiration_ms = 1;  // the cleaner keeps an active producer's last marker
  world.open();
  protocol::BatchBuilder survivor({});
  survivor.append(time_ms, as_bytes("another key"), as_bytes("value"));
  ASSERT_TRUE(append(world, survivor.finish()));
  ASSERT_TRUE(append(world, test_producer_batch(2, 0, true)));
  ASSERT_TRUE(now(world.log->roll()));  // writes a snapshot
  end_transaction(world, false, 2);
  ASSERT_TRUE(append(world, batch_of(1)));
  ASSERT_TRUE(now(world.log->roll()));
  world.log->update_high_watermark(Offset(5));
  world.config.segment_bytes = 1;  // so that the cleaner merges no segments
  world.log->update_config(world.config);
  for (int round = 0; round < 3; ++round) {
    world.environment.clock_ms += 1000;
    world.log->expire_producers();
    ASSERT_TRUE(now(clean_log(*world.log, {.first_dirty_offset = Offset(0), .first_uncleanable_offset = Offset(5)},
                              CleaningOptions{})));
  }
  ReplicaRecords intact{.end = Offset(5)};
  for (const int64_t base : {0, 3})
    append_bytes(intact.batches, world.environment.disk.bytes_of(file_path("/data/t-0", Offset(base), FileKind::log)));
  world.crash();
  std::erase_if(world.environment.disk.files, [](const auto& file) { return file.first.ends_with("5.snapshot"); });
  world.environment.disk.bytes_of(file_path("/data/t-0", Offset(0), FileKind::log)).back() ^= std::byte{1};
  crash_and_reopen(world, false, Offset(5), Offset(0));
  ASSERT_EQ(world.log->last_stable_offset(), Offset(1));
  ASSERT_TRUE(now(LogIntegrity::verify_segment(*world.log, world.log->segments_between(Offset(0), Offset(1))[0], {})));
  const auto read = [&intact](Offset) { return runtime::ready(log_result<ReplicaRecords>(intact)); };
  ASSERT_TRUE(now(repair_log(*world.log, {.read = read, .should_stop = {}, .on_repaired = {}})));
  EXPECT_EQ(world.log->last_stable_offset(), Offset(5));
}

// The log is reopened, so it does not remember that the abort marker is uncommitted.
TEST(LogProducers, failed_truncation_of_a_marker_does_not_expose_aborted_records) {
  int failures = 0;
  for (const bool has_own_segment : {false, true}) {
    for (size_t max_descriptors = 0; max_descriptors < 4; ++max_descriptors) {
      SCOPED_TRACE(fmt::format("{} descriptors, own segment: {}", max_descriptors, has_own_segment));
      LogWorld world;
      world.open();
      ASSERT_TRUE(append(world, test_producer_batch(2, 0, true)));
      ASSERT_TRUE(append(world, batch_of(1)));
      if (has_own_segment) ASSERT_TRUE(now(world.log->roll()));
      end_transaction(world, false, 1);
      ASSERT_TRUE(now(world.log->assign_epoch_start(LeaderEpoch(1), Offset(4))));  // a checkpoint to write
      ASSERT_TRUE(now(world.log->close()));
      world.reopen(true, Offset(4), Offset(0), Offset(2));
      world.environment.disk.max_descriptors = max_descriptors;
      failures += !now(world.log->truncate_to(Offset(2)));
      world.environment.disk.max_descriptors = SIZE_MAX;
      const auto read = now(world.log->read(Offset(0), 1000, true, ReadIsolation::committed));
      EXPECT_FALSE(read && read->size_bytes > 0 && read->aborted.empty()) << "aborted records appear committed";
      ASSERT_TRUE(now(world.log->truncate_to(Offset(2))));
      EXPECT_EQ(now(world.log->read(Offset(0), 1000, true, ReadIsolation::committed)).value().size_bytes, 0U);
    }
  }
  EXPECT_GT(failures, 0);
}

// A corrupt offset in an earlier header, or in its own, makes a lookup miss the transaction's batch.
TEST(LogProducers, corrupt_offset_does_not_close_an_open_transaction) {
  for (const bool is_own_header : {false, true}) {
    LogWorld world;
    world.open();
    const Bytes earlier = batch_of(2);
    ASSERT_TRUE(append(world, earlier));
    ASSERT_TRUE(append(world, test_producer_batch(3, 0, true)));
    ASSERT_TRUE(append(world, batch_of(1)));
    ASSERT_TRUE(now(world.log->close()));
    Bytes& file = world.environment.disk.bytes_of(file_path("/data/t-0", Offset(0), FileKind::log));
    file[(is_own_header ? earlier.size() : 0) + 6] ^= std::byte{1};  // adds 256 to the base offset
    world.reopen(true, Offset(6), Offset(0), Offset(6));
    EXPECT_EQ(world.log->last_stable_offset(), Offset(2)) << "its abort would expose the records";
  }
}

// After a truncation in the middle of a batch, the last record is below both the log end offset and the log start
// offset. Startup must not mistake this for a loss of flushed data.
TEST(LogProducers, mid_batch_truncation_is_not_corruption) {
  for (const bool is_clean : {true, false}) {
    LogWorld world;
    world.open();
    ASSERT_TRUE(append(world, batch_of(2)));
    ASSERT_TRUE(append(world, batch_of(4)));
    world.log->update_high_watermark(Offset(3));
    ASSERT_TRUE(now(world.log->delete_records_before(Offset(3))));
    ASSERT_TRUE(now(world.log->truncate_to(Offset(4))));
    ASSERT_TRUE(now(world.log->flush()));
    EXPECT_EQ(world.log->recovery_point(), Offset(2));
    EXPECT_EQ(world.log->durable_end_offset(), Offset(4));
    if (is_clean) ASSERT_TRUE(now(world.log->close()));
    world.crash();
    world.reopen(is_clean, Offset(2), Offset(3));
    EXPECT_TRUE(world.report.corruption.empty()) << world.report.corruption.front();
    EXPECT_EQ(world.log->log_start_offset(), Offset(3));
    EXPECT_EQ(world.log->log_end_offset(), Offset(3));
  }
}

TEST(LogProducers, tail_cache_does_not_serve_aborted_records) {
  for (const bool is_commit : {true, false}) {
    TailCache cache;
    LogWorld world;
    world.open();
    world.log->set_tail_cache(&cache);
    ASSERT_TRUE(append(world, test_producer_batch(3, 0, true)));
    end_transaction(world, is_commit, 1);
    world.log->update_high_watermark(Offset(4));
    EXPECT_EQ(world.log->read_tail(Offset(0), 1000, ReadIsolation::committed).has_value(), is_commit);
  }
}

}  // namespace
}  // namespace moldau::storage::test
