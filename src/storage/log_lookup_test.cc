// Lookups by offset and by time find the right batch, whether or not the sparse indexes have an entry for it.
#include <gtest/gtest.h>

#include "storage/log_for_test.h"

namespace moldau::storage::test {
namespace {

// About every third batch has index entries.
struct SparseIndexWorld : LogWorld {
  static constexpr int64_t start_ms = MemoryEnvironment::first_clock_ms - 1000;

  SparseIndexWorld() {
    config.index_interval_bytes = 200;
    open();
  }
  // Twenty batches of one record, a millisecond apart.
  void fill(int64_t from_ms) {
    for (int i = 0; i < 20; ++i) ASSERT_TRUE(append(*this, batch_of(1, from_ms + i)));
    log->update_high_watermark(log->log_end_offset());
  }
  Offset first_at(int64_t timestamp_ms) {
    const auto found = now(log->offset_for_timestamp(timestamp_ms));
    return found && *found ? (*found)->offset : no_offset;
  }
};

TEST(LogLookup, a_read_begins_with_the_batch_of_its_offset) {
  SparseIndexWorld world;
  world.fill(world.start_ms);
  for (int i = 19; i >= 0; --i) {
    const auto read = now(world.log->read(Offset(i), 1, true, ReadIsolation::log_end));
    ASSERT_TRUE(read) << read.error().message;
    EXPECT_EQ(read->first_batch_offset, Offset(i));
  }
}

TEST(LogLookup, a_time_gives_the_first_record_that_is_not_older) {
  SparseIndexWorld world;
  world.fill(world.start_ms);
  for (int i = 0; i < 20; ++i) EXPECT_EQ(world.first_at(world.start_ms + i), Offset(i));
  EXPECT_EQ(world.first_at(world.start_ms + 20), no_offset);
}

// An entry of a truncated record would say that all before its offset are older.
TEST(LogLookup, the_times_of_truncated_records_hide_none_of_their_successors) {
  SparseIndexWorld world;
  world.fill(world.start_ms);
  ASSERT_TRUE(now(world.log->truncate_to(Offset(2))));
  world.fill(world.start_ms + 100);
  // A lookup would rebuild a wrong index, but Apache Kafka believes the file.
  ASSERT_TRUE(now(world.log->flush()));
  const Bytes& index = world.environment.disk.bytes_of(file_path("/data/t-0", Offset(0), FileKind::time_index));
  EXPECT_GE(load_be<int64_t>(index.data()), world.start_ms + 100);
  EXPECT_EQ(world.first_at(world.start_ms + 50), Offset(2));
}

}  // namespace
}  // namespace moldau::storage::test
