#include "share/share_log.h"

#include <gmock/gmock.h>

#include "protocol/batch_builder.h"

namespace moldau::share {
namespace {

TEST(ShareLog, key_hash_is_stable) { EXPECT_EQ(hash_of_key(as_bytes("order 4711")), 0x2412050884ccf9aaU); }

// Without rebuilding, a batch with many records for one key would be sent once per record.
TEST(ShareLog, rebuilds_a_batch_with_few_acquired_records) {
  protocol::BatchBuilder builder({.codec = protocol::Codec::lz4, .base_offset = Offset(100)});
  for (int i = 0; i < 10; ++i)
    builder.append(1'000 + i, as_bytes("key"), as_bytes(std::string(1, static_cast<char>('a' + i))));
  ShareLogSlice slice{.batches = {{.first_offset = 100, .last_offset = 109, .position = 5'000, .records = {}}},
                      .file = nullptr,
                      .bytes = builder.finish()};
  slice.batches[0].end_position = 5'000 + slice.bytes.size();
  for (int64_t offset = 100; offset < 110; ++offset) slice.batches[0].records.push_back({offset, 1});

  ShareFetchBatches few;
  few.add(slice, std::vector<AcquiredRange>{{103, 103, 1}, {107, 108, 1}});
  EXPECT_TRUE(few.ranges.empty());
  protocol::RecordIterator records(few.rebuilt);
  for (const int64_t offset : {103, 107, 108}) {
    const auto record = records.next();
    ASSERT_TRUE(record && *record != nullptr);
    EXPECT_EQ((*record)->offset, Offset(offset));
    EXPECT_EQ((*record)->timestamp_ms, 900 + offset);
    EXPECT_EQ(as_text(*(*record)->value), std::string(1, static_cast<char>('a' + offset - 100)));
  }
  EXPECT_TRUE(records.next().value() == nullptr);

  ShareFetchBatches many;
  many.add(slice, std::vector<AcquiredRange>{{100, 108, 1}});
  ASSERT_EQ(many.ranges.size(), 1u);
  EXPECT_EQ(many.size_bytes(), slice.bytes.size());
}

}  // namespace
}  // namespace moldau::share
