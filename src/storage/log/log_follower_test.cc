// Multi-batch appends, as performed by followers and by log directory moves.
#include <gtest/gtest.h>

#include "storage/log/log_for_test.h"

namespace moldau::storage::test {
namespace {

Bytes transactional_batch_at(int64_t offset, int64_t producer, int32_t sequence) {
  return batch_of(1, MemoryEnvironment::first_clock_ms,
                  {.base_offset = Offset(offset),
                   .leader_epoch = LeaderEpoch(0),
                   .producer_id = ProducerId(producer),
                   .producer_epoch = ProducerEpoch(0),
                   .base_sequence = sequence,
                   .is_transactional = true});
}

Bytes abort_marker_at(int64_t offset, int64_t producer) {
  protocol::BatchBuilder builder({.base_offset = Offset(offset),
                                  .leader_epoch = LeaderEpoch(0),
                                  .producer_id = ProducerId(producer),
                                  .producer_epoch = ProducerEpoch(0),
                                  .is_transactional = true,
                                  .is_control = true});
  builder.append(MemoryEnvironment::first_clock_ms, from_hex("00000000"), from_hex("000000000001"));
  return builder.finish();
}

// Readers use the last stable offset in a transaction index entry to decide when to stop scanning the index, so that
// offset must not exceed the offset after the entry's abort marker.
TEST(LogFollower, indexes_multiple_aborted_transactions_in_one_append) {
  LogWorld world;
  world.config.index_interval_bytes = 1;
  world.open();
  Bytes batches;
  append_bytes(batches, transactional_batch_at(0, 7, 0));
  append_bytes(batches, abort_marker_at(1, 7));
  append_bytes(batches, transactional_batch_at(2, 7, 1));
  append_bytes(batches, abort_marker_at(3, 7));
  append_bytes(batches, transactional_batch_at(4, 8, 0));
  ASSERT_TRUE(now(world.log->append_as_follower(batches, LeaderEpoch(0))));
  const auto aborted = now(world.log->aborted_transactions_between(Offset(0), Offset(5)));
  ASSERT_TRUE(aborted);
  ASSERT_EQ(aborted->size(), 2U);
  EXPECT_EQ(aborted->front().last_stable_offset, Offset(2));
  EXPECT_EQ(aborted->back().last_stable_offset, Offset(4));
  const auto overlapping = now(world.log->aborted_transactions_between(Offset(2), Offset(3)));
  ASSERT_TRUE(overlapping);
  ASSERT_EQ(overlapping->size(), 1U) << "read_committed consumers would receive aborted records";
  EXPECT_EQ(overlapping->front().first_offset, Offset(2));
}

// A producer that got no response from the old leader retries its batch on the new leader.
TEST(LogFollower, new_leader_deduplicates_a_replicated_batch) {
  LogWorld world;
  world.open();
  protocol::BatchOptions options{.leader_epoch = LeaderEpoch(0),
                                 .producer_id = ProducerId(7),
                                 .producer_epoch = ProducerEpoch(0),
                                 .base_sequence = 0};
  const Bytes batch = batch_of(3, MemoryEnvironment::first_clock_ms, options);
  ASSERT_TRUE(now(world.log->append_as_follower(batch, LeaderEpoch(0))));
  world.log->begin_leader_epoch(LeaderEpoch(1));
  const auto retry = append(world, batch, 1);
  ASSERT_TRUE(retry) << retry.error().message;
  EXPECT_TRUE(retry->is_duplicate);
  EXPECT_EQ(world.log->log_end_offset(), Offset(3));
}

// The next leader may not have compacted the gap, but its records cannot go below the new segment.
TEST(LogFollower, failed_append_after_a_gap_leaves_the_end_offset_in_the_active_segment) {
  LogWorld world;
  world.config.segment_ms = 1000;
  world.open();
  const auto append_at = [&](int64_t offset) {
    const Bytes batch = batch_of(50, MemoryEnvironment::first_clock_ms + offset * 1000,
                                 {.base_offset = Offset(offset), .leader_epoch = LeaderEpoch(0)});
    return now(world.log->append_as_follower(batch, LeaderEpoch(0))).has_value();
  };
  ASSERT_TRUE(append_at(0));
  world.environment.disk.free_space_bytes = 500;
  ASSERT_FALSE(append_at(200));
  ASSERT_EQ(world.log->active_base_offset(), Offset(200));
  world.environment.disk.free_space_bytes = INT64_MAX;
  EXPECT_EQ(world.log->log_end_offset(), Offset(200));
  EXPECT_FALSE(append_at(50));
  EXPECT_TRUE(append_at(200));
}

}  // namespace
}  // namespace moldau::storage::test
