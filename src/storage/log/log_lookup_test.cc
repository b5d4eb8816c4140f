// Offset and timestamp lookups find the correct batch whether or not the sparse indexes have an entry for it.
#include <gtest/gtest.h>

#include "storage/log/log_for_test.h"

namespace moldau::storage::test {
namespace {

// About every third batch has index entries.
struct SparseIndexWorld : LogWorld {
  static constexpr int64_t start_ms = MemoryEnvironment::first_clock_ms - 1000;

  SparseIndexWorld() {
    config.index_interval_bytes = 200;
    open();
  }
  // Appends twenty single-record batches, one millisecond apart.
  void fill(int64_t from_ms) {
    for (int i = 0; i < 20; ++i) ASSERT_TRUE(append(*this, batch_of(1, from_ms + i)));
    log->update_high_watermark(log->log_end_offset());
  }
  Offset offset_for_time(int64_t timestamp_ms) {
    const auto found = now(log->offset_for_timestamp(timestamp_ms));
    return found && *found ? (*found)->offset : no_offset;
  }
};

TEST(LogLookup, read_starts_at_batch_containing_offset) {
  SparseIndexWorld world;
  world.fill(world.start_ms);
  for (int i = 19; i >= 0; --i) {
    const auto read = now(world.log->read(Offset(i), 1, true, ReadIsolation::log_end));
    ASSERT_TRUE(read) << read.error().message;
    EXPECT_EQ(read->first_batch_offset, Offset(i));
  }
}

TEST(LogLookup, timestamp_lookup_returns_first_record_at_or_after_timestamp) {
  SparseIndexWorld world;
  world.fill(world.start_ms);
  for (int i = 0; i < 20; ++i) EXPECT_EQ(world.offset_for_time(world.start_ms + i), Offset(i));
  EXPECT_EQ(world.offset_for_time(world.start_ms + 20), no_offset);
}

// A stale time index entry would claim that no record before its offset has a later timestamp.
TEST(LogLookup, truncation_removes_time_index_entries) {
  SparseIndexWorld world;
  world.fill(world.start_ms);
  ASSERT_TRUE(now(world.log->truncate_to(Offset(2))));
  world.fill(world.start_ms + 100);
  // Our lookups tolerate a wrong index, but Apache Kafka trusts the file, so check it directly.
  ASSERT_TRUE(now(world.log->flush()));
  const Bytes& index = world.environment.disk.bytes_of(file_path("/data/t-0", Offset(0), FileKind::time_index));
  EXPECT_GE(load_be<int64_t>(index.data()), world.start_ms + 100);
  EXPECT_EQ(world.offset_for_time(world.start_ms + 50), Offset(2));
}

}  // namespace
}  // namespace moldau::storage::test
