// File descriptor exhaustion: the disk is healthy, so nothing goes offline and no data is lost.
#include <gtest/gtest.h>

#include "storage/log/log_for_test.h"

namespace moldau::storage::test {
namespace {

// Writes `count` segments of one batch each.
void write_segments(LogWorld& world, int count) {
  for (int i = 0; i < count; ++i) {
    ASSERT_TRUE(append(world, batch_of(1)));
    ASSERT_TRUE(now(world.log->roll()));
  }
}

int readable_records(LogWorld& world) {
  int records = 0;
  for (Offset at{0}; at < world.log->log_end_offset(); ++at, ++records) {
    const auto read = now(world.log->read(at, 1 << 20, true, ReadIsolation::log_end));
    if (!read || read->size_bytes == 0) break;
  }
  return records;
}

TEST(Descriptors, inactive_segment_holds_one_descriptor) {
  LogWorld world;
  world.open();
  write_segments(world, 30);
  EXPECT_LE(world.open_files.open_count(FileUse::records), 31u);
  EXPECT_LE(world.open_files.open_count(FileUse::index), 8u);  // an eighth of the cache capacity of 64
}

TEST(Descriptors, idle_files_are_closed_on_descriptor_exhaustion) {
  LogWorld world;
  world.environment.disk.max_descriptors = 8;  // a descriptor limit below the capacity of the open file cache
  world.open();
  write_segments(world, 30);
  EXPECT_EQ(readable_records(world), 30);
  EXPECT_FALSE(world.health->is_offline());
}

TEST(Descriptors, descriptor_exhaustion_fails_append_but_keeps_log_directory_online) {
  LogWorld world;
  world.open();
  write_segments(world, 3);
  world.crash();
  world.reopen(true, Offset(3));
  world.environment.disk.max_descriptors = 0;
  const auto rejected = append(world, batch_of(1), 7);  // the leader epoch checkpoint is written first
  ASSERT_FALSE(rejected);
  EXPECT_EQ(rejected.error().code, protocol::ErrorCode::kafka_storage_error);
  EXPECT_TRUE(rejected.error().is_transient());
  EXPECT_FALSE(now(world.log->roll()));
  EXPECT_FALSE(world.health->is_offline());

  world.environment.disk.max_descriptors = SIZE_MAX;
  const auto accepted = append(world, batch_of(1), 7);
  ASSERT_TRUE(accepted) << accepted.error().message;
  EXPECT_EQ(accepted->first_offset, Offset(3));
  EXPECT_TRUE(now(world.log->flush()));
  EXPECT_EQ(readable_records(world), 4);
}

// Rolling replaces the empty active segment with a new segment of the same name. Creating the new segment fails for
// lack of file descriptors.
TEST(Descriptors, failed_roll_of_an_empty_segment_changes_nothing) {
  LogWorld world;
  world.open();
  write_segments(world, 1);
  world.environment.disk.max_descriptors = 0;
  EXPECT_FALSE(now(world.log->roll()));
  world.environment.disk.max_descriptors = SIZE_MAX;
  ASSERT_TRUE(append(world, batch_of(1)));
  world.crash();
  world.reopen(false, Offset(0));
  EXPECT_EQ(world.log->log_end_offset(), Offset(2));
}

}  // namespace
}  // namespace moldau::storage::test
