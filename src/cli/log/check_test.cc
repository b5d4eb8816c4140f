#include "cli/log/check.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cli/log/files.h"
#include "protocol/batch_builder.h"
#include "tooling/internal_records.h"

namespace moldau::cli {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

Bytes batch(int64_t base_offset, int count, int64_t timestamp = 1000) {
  protocol::BatchBuilder builder({.base_offset = Offset(base_offset)});
  for (int i = 0; i < count; ++i) builder.append(timestamp, std::nullopt, as_bytes("v"));
  return builder.finish();
}
Bytes concat_batches(const std::vector<Bytes>& parts) {
  Bytes all;
  for (const Bytes& part : parts) all.insert(all.end(), part.begin(), part.end());
  return all;
}
Bytes index_entry(int32_t offset, int32_t position) {
  Bytes entry(8);
  store_be(entry.data(), offset);
  store_be(entry.data() + 4, position);
  return entry;
}

struct SegmentChecker {
  std::vector<Corruption> corruptions;
  SegmentCheckResult segment(ByteView bytes, int64_t base = 0, int64_t previous_end_offset = -1) {
    return check_segment("s.log", bytes, base, previous_end_offset, nullptr, corruptions);
  }
};

TEST(LogCheck, valid_segment_has_no_corruption) {
  SegmentChecker check;
  const auto segment = check.segment(concat_batches({batch(0, 3), batch(3, 1), batch(10, 2)}));
  EXPECT_THAT(check.corruptions, IsEmpty());
  EXPECT_EQ(segment.records, 6);
  EXPECT_EQ(segment.end_offset, 12);
}

TEST(LogCheck, reports_a_batch_with_a_newer_magic) {
  SegmentChecker check;
  Bytes bytes = concat_batches({batch(0, 1), batch(1, 1)});
  const size_t second_batch_position = batch(0, 1).size();
  bytes[second_batch_position + 16] = std::byte{3};
  check.segment(bytes);
  ASSERT_EQ(check.corruptions.size(), 1U);
  EXPECT_EQ(check.corruptions[0].position, second_batch_position);
  EXPECT_THAT(check.corruptions[0].reason,
              HasSubstr("magic 3 (this release supports 0 to 2; unless the batch is corrupt, a newer Apache Kafka"));
  bytes[second_batch_position + 16] = std::byte{0xff};
  check.segment(bytes);
  EXPECT_THAT(check.corruptions.back().reason, HasSubstr("unknown magic -1"));
}

TEST(LogCheck, bit_flip_corrupts_only_its_batch) {
  SegmentChecker check;
  Bytes bytes = concat_batches({batch(0, 1), batch(1, 1), batch(2, 1)});
  const size_t second_batch_position = batch(0, 1).size();
  bytes[second_batch_position + 65] ^= std::byte{4};
  const auto segment = check.segment(bytes);
  ASSERT_EQ(check.corruptions.size(), 1U);
  EXPECT_EQ(check.corruptions[0].position, second_batch_position);
  EXPECT_THAT(check.corruptions[0].reason, HasSubstr("offsets 1 to 1 is corrupt: CRC mismatch"));
  EXPECT_EQ(segment.batches, 3);
}

TEST(LogCheck, an_incomplete_last_batch_is_reported) {
  SegmentChecker torn;
  Bytes bytes = concat_batches({batch(0, 1), batch(1, 1)});
  bytes.resize(bytes.size() - 3);
  torn.segment(bytes);
  ASSERT_EQ(torn.corruptions.size(), 1U);
  EXPECT_EQ(torn.corruptions[0].position, batch(0, 1).size());
  EXPECT_THAT(torn.corruptions[0].reason, HasSubstr("incomplete batch"));
}

TEST(LogCheck, offsets_may_not_decrease_within_or_between_segments) {
  SegmentChecker within_segment;
  within_segment.segment(concat_batches({batch(5, 1), batch(3, 1)}));
  ASSERT_EQ(within_segment.corruptions.size(), 1U);
  EXPECT_THAT(within_segment.corruptions[0].reason, HasSubstr("non-monotonic offsets"));
  SegmentChecker across_segments;
  across_segments.segment(batch(5, 1), 5, 9);
  EXPECT_FALSE(across_segments.corruptions.empty());
}

TEST(LogCheck, every_batch_is_compared_with_the_indexes) {
  const Bytes bytes = concat_batches({batch(0, 2), batch(2, 2)});
  const auto second_batch_position = static_cast<int32_t>(batch(0, 2).size());
  for (const int32_t position_error : {0, 1}) {
    storage::IndexVerifier indexes(Offset(0), index_entry(3, second_batch_position + position_error), {});
    std::vector<Corruption> corruptions;
    const SegmentCheckResult segment = check_segment("s.log", bytes, 0, -1, &indexes, corruptions);
    indexes.finish({}, Offset(segment.end_offset), Offset(INT64_MAX));
    EXPECT_EQ(indexes.offset_index_error().empty(), position_error == 0);
  }
}

TEST(LogFiles, derives_file_kind_and_partition_from_the_path) {
  const auto segment = log_file_of("/data/orders-with-dash-3/00000000000000000042.log");
  ASSERT_TRUE(segment);
  EXPECT_EQ(segment->topic, "orders-with-dash");
  EXPECT_EQ(segment->partition, 3);
  EXPECT_EQ(segment->base_offset, 42);
  EXPECT_EQ(log_file_of("/d/t-0/00000000000000000042.timeindex")->kind, LogFile::Kind::time_index);
  EXPECT_EQ(log_file_of("/d/__cluster_metadata-0/00000000000000000042-0000000003.checkpoint")->kind,
            LogFile::Kind::segment);
  EXPECT_EQ(log_file_of("/d/t-0.0123456789abcdef0123456789abcdef-delete/00000000000000000000.log")->topic, "t");
  EXPECT_FALSE(log_file_of("/d/t-0/readme.txt"));
  EXPECT_FALSE(log_file_of("/d/t-0/42.log"));
}

TEST(LogRecords, decodes_offset_commits_and_flags_unknown_records) {
  const Bytes key = from_hex(
      "0001"
      "000167"
      "000174"
      "00000002");
  const Bytes value = from_hex(
      "0003"
      "0000000000000007"
      "ffffffff"
      "0000"
      "0000000000000001");
  const auto json = tooling::decode_record_to_json(tooling::RecordDecoder::groups, key, value);
  EXPECT_EQ(json.at("type").as_string(), "OffsetCommit");
  EXPECT_EQ(json.at("key").at("group").as_string(), "g");
  EXPECT_EQ(json.at("value").at("offset").as_int64(), 7);
  EXPECT_TRUE(tooling::decode_record_to_json(tooling::RecordDecoder::groups, from_hex("7fff"), std::nullopt)
                  .contains("undecoded"));
  EXPECT_TRUE(tooling::decode_record_to_json(tooling::RecordDecoder::metadata, std::nullopt, from_hex("ff"))
                  .contains("undecoded"));
}

}  // namespace
}  // namespace moldau::cli
