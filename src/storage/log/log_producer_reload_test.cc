// After a broker crash, a client retries up to five unacknowledged batches. All must be detected as duplicates.
#include <gtest/gtest.h>

#include "storage/log/log_for_test.h"

namespace moldau::storage::test {
namespace {

Bytes batch_with_sequence(int32_t sequence, int16_t epoch = 0) {
  return batch_of(2, 1'750'000'000'000,
                  {.producer_id = ProducerId(7), .producer_epoch = ProducerEpoch(epoch), .base_sequence = sequence});
}

void expect_five_duplicates(LogWorld& world, bool crashed_without_reboot, Offset recovery_point) {
  world.crash();
  LogOptions options = world.options();
  options.crashed_without_reboot = crashed_without_reboot;
  options.recovery_point = recovery_point;
  world.open(std::move(options));
  for (int32_t i = 5; i < 10; ++i) {
    const auto retry = append(world, batch_with_sequence(2 * i));
    ASSERT_TRUE(retry) << "batch " << i << ": " << retry.error().message;
    EXPECT_TRUE(retry->is_duplicate) << "batch " << i;
    EXPECT_EQ(retry->first_offset, Offset(2 * i));
  }
  const auto next = append(world, batch_with_sequence(20));
  ASSERT_TRUE(next) << next.error().message;
  EXPECT_EQ(next->first_offset, Offset(20));
}

TEST(LogProducerReload, detects_five_duplicates_before_snapshot_after_crash) {
  for (const bool crashed_without_reboot : {true, false}) {
    LogWorld world;
    world.config.index_interval_bytes = 1;
    world.open();
    for (int32_t i = 0; i < 10; ++i) ASSERT_TRUE(append(world, batch_with_sequence(2 * i)));
    ASSERT_TRUE(now(world.log->take_producer_snapshot()));
    expect_five_duplicates(world, crashed_without_reboot, Offset(0));
  }
}

TEST(LogProducerReload, detects_five_duplicates_across_segments_after_crash) {
  for (const bool crashed_without_reboot : {true, false}) {
    LogWorld world;
    world.open();
    for (int32_t i = 0; i < 10; ++i) {
      ASSERT_TRUE(append(world, batch_with_sequence(2 * i)));
      if (i == 6 || i == 8 || i == 9) ASSERT_TRUE(now(world.log->roll()));
    }
    expect_five_duplicates(world, crashed_without_reboot, Offset(20));
  }
}

TEST(LogProducerReload, detects_five_duplicates_far_from_log_end_after_clean_shutdown) {
  LogWorld world;
  world.open();
  for (int32_t i = 0; i < 10; ++i) ASSERT_TRUE(append(world, batch_with_sequence(2 * i)));
  for (int i = 0; i < 30; ++i) ASSERT_TRUE(append(world, batch_of(1000)));
  ASSERT_TRUE(now(world.log->close()));
  world.log.reset();
  world.reopen(true, Offset(0));
  for (int32_t i = 5; i < 10; ++i)
    EXPECT_EQ(append(world, batch_with_sequence(2 * i)).value().first_offset, Offset(2 * i));
  EXPECT_FALSE(append(world, batch_with_sequence(8)))
      << "the sixth most recent batch is out of order, as before the shutdown";
}

TEST(LogProducerReload, does_not_reload_batches_of_earlier_epoch) {
  LogWorld world;
  world.open();
  for (int32_t i = 0; i < 3; ++i) ASSERT_TRUE(append(world, batch_with_sequence(2 * i)));
  ASSERT_TRUE(append(world, batch_with_sequence(0, 1)));
  ASSERT_TRUE(now(world.log->take_producer_snapshot()));
  world.crash();
  world.reopen(false, Offset(0));
  EXPECT_EQ(world.log->producers().find(ProducerId(7))->batch_count, 1);
  const auto fenced = append(world, batch_with_sequence(4));
  ASSERT_FALSE(fenced);
  EXPECT_EQ(fenced.error().code, protocol::ErrorCode::invalid_producer_epoch);
}

}  // namespace
}  // namespace moldau::storage::test
