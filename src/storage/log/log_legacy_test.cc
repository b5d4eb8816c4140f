// Tests segments that mix magic 0 and 1 messages, followed by magic 2 batches.
#include <gtest/gtest.h>

#include "storage/legacy_messages_for_test.h"
#include "storage/log/log_for_test.h"

namespace moldau::storage::test {
namespace {

constexpr const char* segment_file = "00000000000000000000.log";

// Magic 0: offsets 0 and 1, then 2 to 4 compressed. Magic 1: offset 5, then 6 to 9 compressed. Magic 2: offsets 10 and
// 11.
struct LegacySegment {
  Bytes bytes;
  size_t wrapper_v0_position = 0;
  size_t v1_position = 0;
  size_t wrapper_v1_position = 0;
  size_t v2_position = 0;

  LegacySegment() {
    append_bytes(bytes, encode({.magic = 0, .offset = 0}));
    append_bytes(bytes, encode({.magic = 0, .offset = 1}));
    wrapper_v0_position = bytes.size();
    const LegacyMessage first[] = {{.offset = 2}, {.offset = 3}, {.offset = 4}};
    append_bytes(bytes, encode_compressed(protocol::Codec::gzip, 0, first));
    v1_position = bytes.size();
    append_bytes(bytes, encode({.magic = 1, .offset = 5, .timestamp_ms = 1000}));
    wrapper_v1_position = bytes.size();
    const LegacyMessage second[] = {{.offset = 6, .timestamp_ms = 1010},
                                    {.offset = 7, .timestamp_ms = 1020},
                                    {.offset = 8, .timestamp_ms = 1030},
                                    {.offset = 9, .timestamp_ms = 1015}};
    append_bytes(bytes, encode_compressed(protocol::Codec::snappy, 1, second));
    v2_position = bytes.size();
    append_bytes(bytes, batch_of(2, 1040, {.base_offset = Offset(10), .leader_epoch = LeaderEpoch(3)}));
  }
};

class LegacyLog : public testing::Test {
 protected:
  LegacyLog() { put_file(world_, segment_file, legacy_.bytes); }
  void open_and_check() {
    world_.open();
    EXPECT_TRUE(world_.report.corruption.empty());
    EXPECT_EQ(world_.report.bytes_truncated, 0U);
    EXPECT_EQ(world_.log->log_end_offset(), Offset(12));
  }
  std::optional<OffsetLookupResult> find(int64_t timestamp_ms) {
    const auto found = now(world_.log->offset_for_timestamp(timestamp_ms));
    MOLDAU_ASSERT_MSG(found.has_value(), found ? "" : found.error().message.c_str());
    return *found;
  }

  LegacySegment legacy_;
  LogWorld world_;
};

TEST_F(LegacyLog, recovers_fully_and_accepts_magic2_appends) {
  open_and_check();
  EXPECT_EQ(world_.log->latest_epoch(), LeaderEpoch(3));
  EXPECT_EQ(world_.log->leader_epochs().earliest()->start_offset, Offset(10));
  const auto info = append(world_, batch_of(1), 4);
  ASSERT_TRUE(info) << info.error().message;
  EXPECT_EQ(info->first_offset, Offset(12));
}

TEST_F(LegacyLog, opens_after_clean_shutdown_with_or_without_indexes) {
  open_and_check();
  ASSERT_TRUE(now(world_.log->flush()));
  ASSERT_TRUE(now(world_.log->close()));
  world_.log.reset();
  world_.reopen(true, Offset(12));
  EXPECT_EQ(world_.log->log_end_offset(), Offset(12));
  world_.crash();
  world_.environment.disk.files.erase(world_.path("00000000000000000000.index"));
  world_.reopen(true, Offset(12));
  EXPECT_EQ(world_.log->log_end_offset(), Offset(12));
  EXPECT_EQ(find(1020)->offset, Offset(7));
}

TEST_F(LegacyLog, read_starts_at_message_containing_offset) {
  open_and_check();
  for (const auto& [offset, position] : {std::pair{int64_t{0}, size_t{0}},
                                         {3, legacy_.wrapper_v0_position},
                                         {4, legacy_.wrapper_v0_position},
                                         {5, legacy_.v1_position},
                                         {6, legacy_.wrapper_v1_position},
                                         {9, legacy_.wrapper_v1_position},
                                         {10, legacy_.v2_position}}) {
    const auto read = now(world_.log->read(Offset(offset), 1 << 20, true, ReadIsolation::log_end));
    ASSERT_TRUE(read) << read.error().message;
    EXPECT_EQ(read->position, position) << offset;
    EXPECT_TRUE(equal(bytes_of(*read), ByteView(legacy_.bytes).subspan(position))) << offset;
  }
}

TEST_F(LegacyLog, timestamp_lookup_uses_inner_records) {
  open_and_check();
  EXPECT_EQ(find(0), (OffsetLookupResult{1000, Offset(5), no_leader_epoch})) << "magic 0 has no timestamps";
  EXPECT_EQ(find(1011), (OffsetLookupResult{1020, Offset(7), no_leader_epoch}));
  EXPECT_EQ(find(1031), (OffsetLookupResult{1040, Offset(10), LeaderEpoch(3)}));
  EXPECT_EQ(find(1041), std::nullopt);
  EXPECT_EQ(find(max_timestamp)->offset, Offset(10));
}

TEST_F(LegacyLog, truncates_torn_message_but_keeps_flushed_corrupt_message) {
  Bytes torn = legacy_.bytes;
  torn.resize(legacy_.v2_position - 1);
  put_file(world_, segment_file, torn);
  world_.open();
  EXPECT_EQ(world_.log->log_end_offset(), Offset(6));
  EXPECT_EQ(world_.log->size_bytes(), legacy_.wrapper_v1_position);
  world_.crash();

  Bytes corrupt = legacy_.bytes;
  corrupt[legacy_.v1_position + 30] ^= std::byte{1};
  put_file(world_, segment_file, corrupt);
  world_.reopen(false, Offset(8));
  EXPECT_EQ(world_.report.corruption.size(), 1U);
  EXPECT_EQ(world_.log->log_end_offset(), Offset(12));
  world_.crash();

  put_file(world_, segment_file, corrupt);
  world_.reopen(false, Offset(3));
  EXPECT_EQ(world_.log->log_end_offset(), Offset(5));
}

TEST_F(LegacyLog, truncates_at_message_containing_offset) {
  open_and_check();
  ASSERT_TRUE(now(world_.log->truncate_to(Offset(8))));
  EXPECT_EQ(world_.log->log_end_offset(), Offset(8));
  EXPECT_EQ(world_.log->size_bytes(), legacy_.wrapper_v1_position);
  EXPECT_EQ(find(1000)->offset, Offset(5));
  EXPECT_EQ(find(1001), std::nullopt);
}

TEST(LegacyFollower, replicates_legacy_messages_from_leader) {
  const LegacySegment old;
  LogWorld world;
  world.open();
  const auto info = now(world.log->append_as_follower(old.bytes, LeaderEpoch(3)));
  ASSERT_TRUE(info) << info.error().message;
  EXPECT_EQ(info->last_offset, Offset(11));
  EXPECT_EQ(world.log->log_end_offset(), Offset(12));
  EXPECT_TRUE(equal(world.environment.disk.bytes_of(world.path(segment_file)), old.bytes));
  Bytes corrupt = encode({.magic = 1, .offset = 12});
  corrupt.back() ^= std::byte{1};
  EXPECT_EQ(now(world.log->append_as_follower(corrupt, LeaderEpoch(3))).error().code,
            protocol::ErrorCode::corrupt_message);
}

}  // namespace
}  // namespace moldau::storage::test
