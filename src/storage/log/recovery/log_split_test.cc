// Tests splitting of segments with an index offset overflow.
#include <gtest/gtest.h>

#include "storage/compaction/cleanable_log.h"
#include "storage/legacy_messages_for_test.h"
#include "storage/log/log_for_test.h"

namespace moldau::storage::test {
namespace {

constexpr int64_t overflow_offset = int64_t{INT32_MAX} + 1;  // the first offset that a segment with base 0 cannot hold

Bytes batch_at_offset(int64_t offset, int count = 1) {
  return batch_of(count, 1'750'000'000'000 + offset, {.base_offset = Offset(offset), .leader_epoch = LeaderEpoch(1)});
}

class SplitLog : public testing::Test {
 protected:
  void put(std::initializer_list<Bytes> batches) {
    bytes_.clear();
    for (const Bytes& batch : batches) append_bytes(bytes_, batch);
    put_file(world_, "00000000000000000000.log", bytes_);
  }
  [[nodiscard]] std::vector<int64_t> bases() {
    std::vector<int64_t> all;
    for (const SegmentInfo& segment : world_.log->segments()) all.push_back(segment.base_offset.value());
    return all;
  }
  [[nodiscard]] Bytes all_bytes() {
    Bytes all;
    for (const SegmentInfo& segment : world_.log->segments())
      append_bytes(
          all, world_.environment.disk.bytes_of(world_.path(file_name(segment.base_offset, FileKind::log).c_str())));
    return all;
  }
  void expect_intact(std::vector<int64_t> expected_bases, int64_t end) {
    EXPECT_EQ(bases(), expected_bases);
    EXPECT_EQ(world_.log->log_end_offset(), Offset(end));
    EXPECT_TRUE(equal(all_bytes(), bytes_));
    EXPECT_TRUE(world_.report.corruption.empty());
    EXPECT_EQ(world_.report.bytes_truncated, 0U);
    for (const auto& [path, node] : world_.environment.disk.files) {
      EXPECT_FALSE(path.ends_with(".cleaned") || path.ends_with(".swap") || path.ends_with(".deleted")) << path;
    }
  }

  LogWorld world_;
  Bytes bytes_;
};

TEST_F(SplitLog, split_preserves_all_bytes) {
  put({batch_at_offset(0, 2), batch_at_offset(overflow_offset - 1), batch_at_offset(overflow_offset),
       batch_at_offset(overflow_offset + 7, 3), batch_at_offset(5 * overflow_offset)});
  world_.open();
  expect_intact({0, overflow_offset, 5 * overflow_offset}, 5 * overflow_offset + 1);
  for (const int64_t offset :
       {int64_t{1}, overflow_offset - 1, overflow_offset, overflow_offset + 9, 5 * overflow_offset}) {
    const auto read = now(world_.log->read(Offset(offset), 1, true, ReadIsolation::log_end));
    ASSERT_TRUE(read) << read.error().message;
    EXPECT_LE(read->first_batch_offset.value(), offset);
  }
  EXPECT_EQ((*now(world_.log->offset_for_timestamp(1'750'000'000'000 + overflow_offset + 1)))->offset,
            Offset(overflow_offset + 7));
  ASSERT_TRUE(append(world_, batch_of(1), 1));
}

TEST_F(SplitLog, splits_after_clean_shutdown_if_index_is_missing) {
  put({batch_at_offset(0), batch_at_offset(overflow_offset)});
  world_.reopen(true, Offset(overflow_offset + 1));
  expect_intact({0, overflow_offset}, overflow_offset + 1);
}

// The segment is not otherwise scanned at startup, and compaction would fail to rewrite it.
TEST_F(SplitLog, splits_after_clean_shutdown_if_next_base_offset_overflows) {
  put({batch_at_offset(0), batch_at_offset(overflow_offset)});
  put_file(world_, "00000000000000000000.index", Bytes(8));
  append_bytes(bytes_, batch_at_offset(6 * overflow_offset));
  put_file(world_, file_name(Offset(6 * overflow_offset), FileKind::log).c_str(), batch_at_offset(6 * overflow_offset));
  world_.config.is_compacted = true;
  world_.reopen(true, Offset(6 * overflow_offset + 1));
  expect_intact({0, overflow_offset, 6 * overflow_offset}, 6 * overflow_offset + 1);
  world_.log->update_high_watermark(Offset(6 * overflow_offset + 1));
  const auto found = now(measure_cleanable(*world_.log, std::nullopt, world_.environment.clock_ms));
  ASSERT_TRUE(found);
  const auto cleaned = now(clean_log(*world_.log, found->range, {}));
  ASSERT_TRUE(cleaned) << cleaned.error().message;
  EXPECT_TRUE(cleaned->is_finished);
  EXPECT_EQ(bases(), (std::vector<int64_t>{0, overflow_offset, 6 * overflow_offset}));
  EXPECT_EQ(world_.log->segments()[0].size_bytes, 0U)
      << "the first segment's record is superseded by later records with the same key";
}

TEST_F(SplitLog, does_not_split_segment_without_overflow) {
  put({batch_at_offset(0), batch_at_offset(overflow_offset - 2)});
  put_file(world_, "00000000000000000000.index", Bytes(8));
  append_bytes(bytes_, batch_at_offset(6 * overflow_offset));
  put_file(world_, file_name(Offset(6 * overflow_offset), FileKind::log).c_str(), batch_at_offset(6 * overflow_offset));
  world_.reopen(true, Offset(6 * overflow_offset + 1));
  expect_intact({0, 6 * overflow_offset}, 6 * overflow_offset + 1);
}

TEST_F(SplitLog, batch_straddling_index_offset_limit_moves_to_next_segment) {
  put({batch_at_offset(3), batch_at_offset(overflow_offset - 1, 2)});
  world_.open();
  expect_intact({0, overflow_offset - 1}, overflow_offset + 1);
}

TEST_F(SplitLog, negative_offset_is_truncated_instead_of_starting_segment) {
  Bytes negative = batch_at_offset(0);
  protocol::patch_base_offset(negative, Offset(INT64_MIN + 1));
  put({batch_at_offset(0), batch_at_offset(overflow_offset), negative});
  world_.open();
  EXPECT_EQ(bases(), (std::vector<int64_t>{0, overflow_offset}));
  EXPECT_EQ(world_.log->log_end_offset(), Offset(overflow_offset + 1));
}

TEST_F(SplitLog, overflowing_first_batch_sets_new_base_offset) {
  put({batch_at_offset(overflow_offset), batch_at_offset(overflow_offset + 1)});
  world_.open();
  expect_intact({overflow_offset}, overflow_offset + 2);
}

TEST_F(SplitLog, legacy_compressed_message_splits_at_first_inner_offset) {
  const LegacyMessage inner[] = {{.offset = overflow_offset + 5, .timestamp_ms = 1},
                                 {.offset = overflow_offset + 6, .timestamp_ms = 2}};
  put({encode({.offset = 0, .timestamp_ms = 1}), encode_compressed(protocol::Codec::gzip, 1, inner)});
  world_.open();
  expect_intact({0, overflow_offset + 5}, overflow_offset + 7);
}

// The batch CRC does not cover the base offset.
TEST_F(SplitLog, offset_belonging_to_another_segment_is_corruption) {
  put({batch_at_offset(overflow_offset)});
  put_file(world_, "00000000000000000100.log", batch_at_offset(100));
  LogOptions options = world_.options();
  options.had_clean_shutdown = true;
  const auto opened = now(Log::open(options));
  ASSERT_FALSE(opened);
  EXPECT_NE(opened.error().message.find("belongs to another segment"), std::string::npos) << opened.error().message;
}

TEST_F(SplitLog, truncates_torn_tail_of_last_split_segment) {
  put({batch_at_offset(0), batch_at_offset(overflow_offset), batch_at_offset(overflow_offset + 1)});
  const size_t valid_bytes = bytes_.size() - batch_at_offset(overflow_offset + 1).size();
  put_file(world_, "00000000000000000000.log", Bytes(bytes_.begin(), bytes_.end() - 1));
  world_.open();
  EXPECT_EQ(bases(), (std::vector<int64_t>{0, overflow_offset}));
  EXPECT_EQ(world_.log->log_end_offset(), Offset(overflow_offset + 1));
  EXPECT_EQ(world_.log->size_bytes(), valid_bytes);
}

TEST_F(SplitLog, keeps_aborted_transactions_with_their_markers) {
  const auto transactional = [](int64_t offset, bool is_marker) {
    protocol::BatchBuilder builder({.base_offset = Offset(offset),
                                    .leader_epoch = LeaderEpoch(1),
                                    .producer_id = ProducerId(5),
                                    .producer_epoch = ProducerEpoch(0),
                                    .base_sequence = is_marker ? -1 : static_cast<int32_t>(offset % 2),
                                    .is_transactional = true,
                                    .is_control = is_marker});
    if (is_marker)
      builder.append(1, as_bytes(std::string_view("\0\0\0\0", 4)), as_bytes(std::string_view("\0\0\0\0\0\0", 6)));
    else
      builder.append(1, as_bytes("key"), as_bytes("value"));
    return builder.finish();
  };
  put({transactional(0, false), transactional(overflow_offset, true), batch_at_offset(overflow_offset + 1)});
  world_.open();
  expect_intact({0, overflow_offset}, overflow_offset + 2);
  world_.log->update_high_watermark(Offset(overflow_offset + 2));
  const auto read = now(world_.log->read(Offset(0), 1 << 20, true, ReadIsolation::committed));
  ASSERT_TRUE(read);
  ASSERT_EQ(read->aborted.size(), 1U);
  EXPECT_EQ(read->aborted[0].producer_id, ProducerId(5));
}

TEST_F(SplitLog, crash_at_any_point_loses_no_data) {
  for (int renames = 0;; ++renames) {
    world_.crash();
    world_.environment.disk.files.clear();
    put({batch_at_offset(0), batch_at_offset(overflow_offset), batch_at_offset(3 * overflow_offset)});
    world_.environment.disk.renames_left = renames;
    auto opened = now(Log::open(world_.options()));
    world_.environment.disk.renames_left = INT32_MAX;
    if (opened) {
      now((*opened)->abandon());
      EXPECT_GT(renames, 6);
      return;
    }
    world_.health = std::make_shared<DirectoryHealth>("/data");
    world_.open();
    expect_intact({0, overflow_offset, 3 * overflow_offset}, 3 * overflow_offset + 1);
  }
}

}  // namespace
}  // namespace moldau::storage::test
