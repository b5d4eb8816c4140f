// Retention on a completely full disk: deleting old segments frees space without losing producer state.
#include "protocol/batch_builder.h"
#include "storage/simulated_world_for_test.h"

namespace moldau::storage::test {
namespace {

using runtime::task;
using runtime::simulated::Disk;

Bytes first_batch_of(int64_t producer_id) {
  protocol::BatchBuilder builder(
      {.producer_id = ProducerId(producer_id), .producer_epoch = ProducerEpoch(0), .base_sequence = 0});
  builder.append(1'767'225'600'000, std::nullopt, as_bytes("value"));
  return builder.finish();
}

// Enough that the producer snapshot exceeds the disk space freed by trimming the indexes on roll.
constexpr int producers = 300;

// Writes a segment with many producers. The disk is full when the segment rolls, so no producer snapshot exists when
// retention deletes the segment.
task<void> fill_and_delete(Disk& disk, Log& log) {
  for (int i = 0; i < producers; ++i) {
    Bytes batch = first_batch_of(i);
    EXPECT_TRUE(co_await log.append_as_leader({.records = batch, .leader_epoch = LeaderEpoch(0)}));
  }
  disk.capacity_bytes = disk.used_bytes();
  EXPECT_TRUE(co_await log.roll());
  Bytes batch = first_batch_of(producers);
  EXPECT_TRUE(co_await log.append_as_leader({.records = batch, .leader_epoch = LeaderEpoch(0)}));
  log.update_high_watermark(log.log_end_offset());
  disk.capacity_bytes = disk.used_bytes();
  const auto deleted = co_await log.delete_old_segments();
  EXPECT_TRUE(deleted && *deleted == 1) << (deleted ? "" : deleted.error().message);
  EXPECT_EQ(log.log_start_offset(), Offset(producers));
  EXPECT_FALSE(log.is_offline());
}

task<void> retry_all_batches(Log& log) {
  for (int i = 0; i <= producers; ++i) {
    Bytes batch = first_batch_of(i);
    const auto retry = co_await log.append_as_leader({.records = batch, .leader_epoch = LeaderEpoch(0)});
    EXPECT_TRUE(retry && retry->is_duplicate)
        << "producer " << i << (retry ? " was not deduplicated" : retry.error().message);
  }
}

TEST(LogFullDisk, retention_frees_space_without_losing_producer_state) {
  for (const bool crashed_without_reboot : {true, false}) {
    SCOPED_TRACE(crashed_without_reboot);
    SimulatedLogWorld world(1);
    Disk& disk = world.node.disk;
    world.options.config.retention_bytes = 1;
    world.options.config.retention_ms = -1;
    world.run_until_idle([&disk](Log& log) { return fill_and_delete(disk, log); });
    world.kill();
    disk.capacity_bytes = UINT64_MAX;
    world.options.log_start_offset = Offset(producers);
    world.options.crashed_without_reboot = crashed_without_reboot;
    world.run(retry_all_batches);
  }
}

TEST(LogFullDisk, full_truncation_works_without_space_for_a_new_file) {
  SimulatedLogWorld world(1);
  world.run([&disk = world.node.disk](Log& log) -> task<void> {
    Bytes batch = first_batch_of(1);
    EXPECT_TRUE(co_await log.append_as_leader({.records = batch, .leader_epoch = LeaderEpoch(0)}));
    disk.capacity_bytes = 0;
    // Ignore the failure to write the leader epoch checkpoint; the next append retries the write.
    (void)co_await log.truncate_fully_and_start_at(Offset(100));
    EXPECT_FALSE(log.is_offline());
    disk.capacity_bytes = UINT64_MAX;
    batch = first_batch_of(2);
    EXPECT_TRUE(co_await log.append_as_leader({.records = batch, .leader_epoch = LeaderEpoch(1)}));
  });
  world.run([](Log& log) -> task<void> {
    EXPECT_EQ(log.log_start_offset(), Offset(100));
    EXPECT_EQ(log.log_end_offset(), Offset(101));
    co_return;
  });
}

}  // namespace
}  // namespace moldau::storage::test
