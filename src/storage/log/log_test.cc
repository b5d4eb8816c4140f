#include "storage/log/log.h"

#include <gtest/gtest.h>

#include "storage/log/log_for_test.h"

namespace moldau::storage::test {
namespace {

TEST(Log, assigns_sequential_offsets_and_reads_them_back) {
  LogWorld world;
  world.open();
  const auto first = append(world, batch_of(3));
  ASSERT_TRUE(first) << first.error().message;
  EXPECT_EQ(first->first_offset, Offset(0));
  EXPECT_EQ(first->last_offset, Offset(2));
  const auto second = append(world, batch_of(1));
  ASSERT_TRUE(second);
  EXPECT_EQ(second->first_offset, Offset(3));
  EXPECT_EQ(world.log->log_end_offset(), Offset(4));

  const auto read = now(world.log->read(Offset(1), 1 << 20, true, ReadIsolation::log_end));
  ASSERT_TRUE(read);
  EXPECT_EQ(read->first_batch_offset, Offset(0));
  EXPECT_EQ(read->size_bytes, world.log->size_bytes());
  EXPECT_TRUE(equal(bytes_of(*read), world.environment.disk.bytes_of(world.path("00000000000000000000.log"))));
}

TEST(Log, rejects_batch_with_invalid_crc) {
  LogWorld world;
  world.open();
  Bytes batch = batch_of(1);
  batch.back() ^= std::byte{1};
  const auto rejected = append(world, batch);
  ASSERT_FALSE(rejected);
  EXPECT_EQ(rejected.error().code, protocol::ErrorCode::corrupt_message);
  EXPECT_EQ(world.log->log_end_offset(), Offset(0));
}

TEST(Log, hides_records_above_high_watermark) {
  LogWorld world;
  world.open();
  ASSERT_TRUE(append(world, batch_of(2)));
  ASSERT_TRUE(append(world, batch_of(2)));
  auto read = now(world.log->read(Offset(0), 1 << 20, true, ReadIsolation::high_watermark));
  ASSERT_TRUE(read);
  EXPECT_EQ(read->size_bytes, 0U);
  EXPECT_EQ(world.log->update_high_watermark(Offset(2)), Offset(2));
  read = now(world.log->read(Offset(0), 1 << 20, true, ReadIsolation::high_watermark));
  ASSERT_TRUE(read);
  EXPECT_EQ(read->size_bytes, world.log->size_bytes() / 2);
  EXPECT_EQ(world.log->update_high_watermark(Offset(99)), Offset(4));
}

TEST(Log, rejects_out_of_range_offsets) {
  LogWorld world;
  world.open();
  ASSERT_TRUE(append(world, batch_of(2)));
  const auto beyond = now(world.log->read(Offset(3), 100, true, ReadIsolation::log_end));
  ASSERT_FALSE(beyond);
  EXPECT_EQ(beyond.error().code, protocol::ErrorCode::offset_out_of_range);
  world.log->update_high_watermark(Offset(2));
  ASSERT_TRUE(now(world.log->delete_records_before(Offset(1))));
  EXPECT_FALSE(now(world.log->read(Offset(0), 100, true, ReadIsolation::log_end)));
  EXPECT_FALSE(now(world.log->delete_records_before(Offset(3))));
}

TEST(Log, full_disk_fails_only_the_append) {
  LogWorld world;
  world.open();
  ASSERT_TRUE(append(world, batch_of(2)));
  const uint64_t size_bytes = world.log->size_bytes();
  world.environment.disk.free_space_bytes = 20;
  const auto rejected = append(world, batch_of(2));
  ASSERT_FALSE(rejected);
  EXPECT_EQ(rejected.error().code, protocol::ErrorCode::kafka_storage_error);
  EXPECT_FALSE(world.log->is_offline());
  EXPECT_EQ(world.environment.disk.bytes_of(world.path("00000000000000000000.log")).size(), size_bytes);
  world.environment.disk.free_space_bytes = INT64_MAX;
  const auto retry = append(world, batch_of(2));
  ASSERT_TRUE(retry);
  EXPECT_EQ(retry->first_offset, Offset(2));
}

TEST(Log, free_space_limit_applies_only_to_clients) {
  LogWorld world;
  world.open();
  world.health->set_free_space(10);
  const auto rejected = append(world, batch_of(1));
  ASSERT_FALSE(rejected);
  EXPECT_EQ(rejected.error().code, protocol::ErrorCode::kafka_storage_error);
  EXPECT_EQ(world.log->log_end_offset(), Offset(0));
  Bytes batch = batch_of(1);
  LeaderAppend coordinator_append;
  coordinator_append.records = batch;
  coordinator_append.leader_epoch = LeaderEpoch(0);
  coordinator_append.origin = AppendOrigin::coordinator;
  EXPECT_TRUE(now(world.log->append_as_leader(coordinator_append)));
  world.health->set_free_space(INT64_MAX);
  EXPECT_TRUE(append(world, batch_of(1)));
}

TEST(Log, shutdown_on_full_disk_is_unclean) {
  LogWorld world;
  world.open();
  ASSERT_TRUE(append(world, batch_of(2)));
  ASSERT_TRUE(now(world.log->flush()));
  world.environment.disk.free_space_bytes = 0;
  EXPECT_FALSE(now(world.log->close()));
  EXPECT_TRUE(world.health->needs_recovery());
  EXPECT_FALSE(world.health->is_offline());
  world.log.reset();
  world.environment.disk.free_space_bytes = INT64_MAX;
  world.reopen(false, Offset(2));
  EXPECT_EQ(world.log->log_end_offset(), Offset(2));
}

TEST(Log, disk_failure_takes_log_directory_offline) {
  LogWorld world;
  world.open();
  ASSERT_TRUE(append(world, batch_of(2)));
  world.environment.disk.fail_syncs_with = EIO;
  EXPECT_FALSE(now(world.log->flush()));
  EXPECT_TRUE(world.log->is_offline());
  world.environment.disk.fail_syncs_with = 0;
  EXPECT_FALSE(append(world, batch_of(1)));
}

TEST(Log, recovers_records_and_truncates_torn_tail_after_crash) {
  LogWorld world;
  world.config.segment_bytes = 300;
  world.open();
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(append(world, batch_of(2)));
  ASSERT_GT(world.log->segment_count(), 2U);
  const Offset last_base = world.log->segments().back().base_offset;
  world.crash();
  Bytes& tail = world.environment.disk.bytes_of("/data/t-0/" + file_name(last_base, FileKind::log));
  tail.resize(tail.size() - 5);
  world.reopen(false, Offset(0));
  EXPECT_EQ(world.log->log_end_offset(), Offset(18));
  EXPECT_GT(world.report.bytes_truncated, 0U);
  EXPECT_TRUE(world.report.corruption.empty());
  const auto read = now(world.log->read(Offset(17), 1000, true, ReadIsolation::log_end));
  ASSERT_TRUE(read);
  EXPECT_GT(read->size_bytes, 0U);
}

// The next segment file may already exist, possibly with a partial first batch. Using its base offset as the log end
// offset would make a follower skip the lost records.
TEST(Log, ends_at_closed_segment_shortened_by_power_loss) {
  for (const auto& [kept_bytes, torn_bytes] : {std::pair{0, 0}, {100, 0}, {0, 50}, {100, 50}}) {
    LogWorld world;
    world.config.segment_bytes = 300;
    world.open();
    const Bytes batch = batch_of(2);
    while (world.log->segment_count() < 3) ASSERT_TRUE(append(world, batch));
    const Offset closed = world.log->segments()[1].base_offset;
    const Offset next_base = world.log->segments()[2].base_offset;
    world.crash();
    world.environment.disk.bytes_of("/data/t-0/" + file_name(next_base, FileKind::log))
        .resize(static_cast<size_t>(torn_bytes));
    const size_t kept_batches = static_cast<size_t>(kept_bytes) / batch.size();
    world.environment.disk.bytes_of("/data/t-0/" + file_name(closed, FileKind::log))
        .resize(kept_batches * batch.size());
    world.reopen(false, closed);
    EXPECT_EQ(world.log->log_end_offset(), closed + static_cast<int64_t>(2 * kept_batches));
    EXPECT_GT(world.report.segments_dropped, 0U) << "the replica must not become leader before it has caught up";
    ASSERT_TRUE(append(world, batch));
  }
}

TEST(Log, keeps_and_reports_corrupt_flushed_records) {
  LogWorld world;
  world.open();
  for (int i = 0; i < 4; ++i) ASSERT_TRUE(append(world, batch_of(2)));
  ASSERT_TRUE(now(world.log->flush()));
  EXPECT_EQ(world.log->recovery_point(), Offset(8));
  world.crash();
  world.environment.disk.bytes_of(world.path("00000000000000000000.log"))[80] ^= std::byte{1};
  world.reopen(false, Offset(8));
  EXPECT_EQ(world.log->log_end_offset(), Offset(8));
  EXPECT_EQ(world.report.corruption.size(), 1U);
  EXPECT_EQ(world.report.bytes_truncated, 0U);
}

TEST(Log, loads_a_clean_log_without_reading_its_segments) {
  LogWorld world;
  world.open();
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(append(world, batch_of(5)));
  ASSERT_TRUE(now(world.log->flush()));
  ASSERT_TRUE(now(world.log->close()));
  world.log.reset();
  const uint64_t opens = world.environment.disk.open_count;
  world.reopen(true, Offset(500), Offset(0), Offset(500));
  EXPECT_EQ(world.log->log_end_offset(), Offset(500));
  EXPECT_EQ(world.log->high_watermark(), Offset(500));
  EXPECT_EQ(world.report.segments_recovered, 0U);
  EXPECT_LE(world.environment.disk.open_count - opens, 6U);
}

TEST(Log, segment_without_valid_records_fails_roll_and_is_not_deleted) {
  LogWorld world;
  world.open();
  world.crash();
  world.environment.disk.bytes_of(world.path("00000000000000000000.log")).resize(1);
  world.config.retention_bytes = 0;
  world.reopen(true, Offset(0));
  const auto deleted = now(world.log->delete_old_segments());
  ASSERT_TRUE(deleted);
  EXPECT_EQ(*deleted, 0);
  const auto rolled = now(world.log->roll());
  ASSERT_FALSE(rolled);
  EXPECT_EQ(rolled.error().code, protocol::ErrorCode::corrupt_message);
}

TEST(Log, retention_by_size_keeps_at_least_retention_bytes) {
  LogWorld world;
  const auto batch_bytes = static_cast<int64_t>(batch_of(1).size());
  world.config.segment_bytes = 100;  // one batch per segment
  world.config.retention_bytes = 2 * batch_bytes + 1;
  world.open();
  for (int i = 0; i < 5; ++i) ASSERT_TRUE(append(world, batch_of(1)));
  world.log->update_high_watermark(world.log->log_end_offset());
  EXPECT_EQ(*now(world.log->delete_old_segments()), 2);
  EXPECT_EQ(world.log->log_start_offset(), Offset(2));
}

TEST(Log, retention_by_size_counts_only_committed_records) {
  LogWorld world;
  world.config.segment_bytes = 100;  // one batch per segment
  world.config.retention_bytes = 2 * static_cast<int64_t>(batch_of(1).size());
  world.open();
  for (int i = 0; i < 5; ++i) ASSERT_TRUE(append(world, batch_of(1)));
  world.log->update_high_watermark(Offset(3));
  EXPECT_EQ(*now(world.log->delete_old_segments()), 1);
  ASSERT_TRUE(now(world.log->truncate_to(Offset(3))));
  EXPECT_EQ(static_cast<int64_t>(world.log->size_bytes()), world.config.retention_bytes);
}

TEST(Log, retention_keeps_pending_scheduled_records) {
  LogWorld world;
  world.config.segment_bytes = 100;
  world.config.retention_bytes = 0;
  world.config.has_retention_limit = true;
  world.open();
  for (int i = 0; i < 4; ++i) ASSERT_TRUE(append(world, batch_of(1, 1'750'000'000'000)));
  world.log->update_high_watermark(world.log->log_end_offset());
  EXPECT_EQ(*now(world.log->delete_old_segments()), 0) << "retention has not been allowed to delete any offsets yet";
  world.log->allow_retention_before(Offset(2));
  EXPECT_EQ(*now(world.log->delete_old_segments()), 2);
  EXPECT_EQ(world.log->log_start_offset(), Offset(2));
}

// Every append is flushed, so the flush after a roll is a no-op. Retention must sync the snapshot, which is the only
// remaining copy of the producer's sequences.
TEST(Log, retention_syncs_producer_snapshot) {
  LogWorld world;
  world.config.segment_bytes = 100;
  world.config.flush_messages = 1;
  world.config.retention_bytes = 150;
  world.open();
  for (int32_t sequence = 0; sequence < 4; ++sequence)
    ASSERT_TRUE(append(
        world,
        batch_of(1, 1'750'000'000'000,
                 {.producer_id = ProducerId(7), .producer_epoch = ProducerEpoch(0), .base_sequence = sequence})));
  world.log->update_high_watermark(world.log->log_end_offset());
  world.environment.disk.synced_paths.clear();
  const auto deleted = now(world.log->delete_old_segments());
  ASSERT_TRUE(deleted);
  ASSERT_GT(*deleted, 0);
  const Offset start = world.log->log_start_offset();
  EXPECT_TRUE(world.environment.disk.synced_paths.contains(file_path("/data/t-0", start, FileKind::producer_snapshot)))
      << start.value();
}

TEST(Log, detects_duplicate_of_deleted_record_after_restart) {
  LogWorld world;
  world.config.retention_bytes = 0;
  world.open();
  const auto producer_batch = [] {
    return batch_of(1, 1'750'000'000'000,
                    {.producer_id = ProducerId(7), .producer_epoch = ProducerEpoch(0), .base_sequence = 0});
  };
  ASSERT_TRUE(append(world, producer_batch()));
  world.log->update_high_watermark(world.log->log_end_offset());
  ASSERT_TRUE(now(world.log->delete_old_segments()));
  ASSERT_EQ(world.log->log_start_offset(), Offset(1));
  world.crash();
  world.reopen(false, Offset(1), Offset(1), Offset(1));
  const auto retry = append(world, producer_batch());
  ASSERT_TRUE(retry);
  EXPECT_TRUE(retry->is_duplicate);
}

}  // namespace
}  // namespace moldau::storage::test
