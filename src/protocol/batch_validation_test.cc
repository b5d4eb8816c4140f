// Tests batch validation with non-default topic configs. The golden vectors cover the defaults.
#include "protocol/batch_validation.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "protocol/batch_builder.h"

namespace moldau::protocol {
namespace {

using testing::HasSubstr;

constexpr int64_t clock_ms = 1'750'000'000'000;
constexpr LeaderEpoch epoch{7};

Bytes batch_of(int count, BatchOptions options = {}) {
  BatchBuilder builder(options);
  for (int i = 0; i < count; ++i) builder.append(clock_ms - 10 + i, as_bytes("key"), as_bytes("value"));
  return builder.finish();
}

result<ValidatedBatch, BatchRejection> check(Bytes& batch, const ValidationSettings& settings,
                                             AppendOrigin origin = AppendOrigin::client) {
  return validate_batch(batch, origin, settings, Offset(500), epoch, clock_ms);
}

TEST(BatchValidation, sets_offset_epoch_and_timestamp) {
  Bytes batch = batch_of(3);
  const auto validated = check(batch, {});
  ASSERT_TRUE(validated.has_value()) << validated.error().message;
  EXPECT_EQ(validated->header.base_offset, Offset(500));
  EXPECT_EQ(validated->header.last_offset(), Offset(502));
  EXPECT_EQ(validated->header.leader_epoch, epoch);
  EXPECT_EQ(validated->header.max_timestamp_ms, clock_ms - 8);
  EXPECT_TRUE(is_batch_crc_valid(batch));
  EXPECT_EQ(read_batch_header(batch).base_offset, Offset(500));
}

TEST(BatchValidation, size_error_reports_the_limit) {
  Bytes batch = batch_of(3);
  const auto rejected = check(batch, {.max_message_bytes = static_cast<int32_t>(batch.size()) - 1});
  ASSERT_FALSE(rejected.has_value());
  EXPECT_EQ(rejected.error().code, ErrorCode::message_too_large);
  EXPECT_THAT(rejected.error().message, HasSubstr("max.message.bytes = " + std::to_string(batch.size() - 1)));
  EXPECT_TRUE(check(batch, {.max_message_bytes = static_cast<int32_t>(batch.size())}).has_value());
}

TEST(BatchValidation, limits_record_size_in_compressed_batch) {
  for (const Codec codec : {Codec::none, Codec::gzip, Codec::zstd}) {
    for (const std::optional<Codec> target_codec : {std::optional<Codec>(), std::optional(Codec::lz4)}) {
      BatchBuilder builder({.codec = codec});
      builder.append(0, std::nullopt, Bytes(1000), {});
      const Bytes original = builder.finish();
      constexpr int32_t record_bytes = 1007;  // the value plus attributes, deltas and length prefixes
      ValidationSettings settings{.max_decompressed_message_bytes = record_bytes, .codec = target_codec};
      Bytes batch = original;
      EXPECT_TRUE(check(batch, settings)) << codec_name(codec);
      settings.max_decompressed_message_bytes = record_bytes - 1;
      batch = original;
      const auto limited_outcome = check(batch, settings);
      EXPECT_EQ(limited_outcome.has_value(), codec == Codec::none) << codec_name(codec);
      if (!limited_outcome) EXPECT_EQ(limited_outcome.error().code, ErrorCode::invalid_record);
    }
  }
}

TEST(BatchValidation, log_append_time_uses_the_clock) {
  for (const Codec codec : {Codec::none, Codec::lz4}) {
    Bytes batch = batch_of(3, {.codec = codec});
    ASSERT_TRUE(check(batch, {.timestamp_type = TimestampType::log_append_time}).has_value());
    RecordIterator records(batch);
    EXPECT_EQ((*records.next())->timestamp_ms, clock_ms);
    EXPECT_TRUE(is_batch_crc_valid(batch));
  }
}

TEST(BatchValidation, compacted_topic_rejects_records_without_a_key) {
  for (const Codec codec : {Codec::none, Codec::zstd}) {
    BatchBuilder builder({.codec = codec});
    builder.append(clock_ms, as_bytes("key"), as_bytes("value"));
    builder.append(clock_ms, std::nullopt, as_bytes("value"));
    builder.append(clock_ms, as_bytes(""), std::nullopt);
    Bytes batch = builder.finish();
    const auto rejected = check(batch, {.is_compacted = true});
    ASSERT_FALSE(rejected.has_value());
    EXPECT_EQ(rejected.error().code, ErrorCode::invalid_record);
    ASSERT_EQ(rejected.error().record_errors.size(), 1U);
    EXPECT_EQ(rejected.error().record_errors[0].batch_index, 1);
  }
}

TEST(BatchValidation, timestamps_must_be_within_the_topics_bounds) {
  const ValidationSettings settings{.timestamp_before_max_ms = 1000, .timestamp_after_max_ms = 100};
  for (const auto& [timestamp_ms, is_accepted] : {std::pair{clock_ms - 1000, true},
                                                  {clock_ms - 1001, false},
                                                  {clock_ms + 100, true},
                                                  {clock_ms + 101, false},
                                                  {no_timestamp_ms, true}}) {
    BatchBuilder builder({});
    builder.append(timestamp_ms, std::nullopt, std::nullopt);
    Bytes batch = builder.finish();
    const auto outcome = check(batch, settings);
    EXPECT_EQ(outcome.has_value(), is_accepted) << timestamp_ms - clock_ms;
    if (outcome) continue;
    EXPECT_EQ(outcome.error().code, ErrorCode::invalid_timestamp);
    EXPECT_THAT(outcome.error().record_errors.at(0).message, HasSubstr("message.timestamp.before.max.ms = 1000"));
  }
}

TEST(BatchValidation, converts_the_batch_to_the_topics_codec) {
  for (const Codec from : {Codec::none, Codec::gzip})
    for (const Codec to : {Codec::none, Codec::snappy, Codec::zstd}) {
      Bytes batch = batch_of(50, {.codec = from,
                                  .producer_id = ProducerId(8),
                                  .producer_epoch = ProducerEpoch(1),
                                  .base_sequence = 30,
                                  .is_transactional = true});
      const auto validated = check(batch, {.codec = to});
      ASSERT_TRUE(validated.has_value());
      ASSERT_EQ(validated->rewritten.has_value(), from != to);
      const ByteView written = validated->rewritten ? ByteView(*validated->rewritten) : ByteView(batch);
      const RecordBatchHeader header = read_batch_header(written);
      EXPECT_EQ(header.codec(), to);
      EXPECT_EQ(header.base_offset, Offset(500));
      EXPECT_EQ(header.last_offset(), Offset(549));
      EXPECT_EQ(header.leader_epoch, epoch);
      EXPECT_EQ(header.producer_id, ProducerId(8));
      EXPECT_EQ(header.last_sequence(), 79);
      EXPECT_TRUE(header.is_transactional());
      EXPECT_TRUE(is_batch_crc_valid(written));
    }
}

TEST(BatchValidation, recompressed_batch_must_not_exceed_max_message_bytes) {
  BatchBuilder builder({.codec = Codec::zstd});
  const Bytes value(100'000, std::byte{'v'});
  builder.append(clock_ms, std::nullopt, value);
  Bytes batch = builder.finish();
  const auto rejected = check(batch, {.max_message_bytes = 10'000, .codec = Codec::none});
  ASSERT_FALSE(rejected.has_value());
  EXPECT_EQ(rejected.error().code, ErrorCode::message_too_large);
}

// A one-megabyte batch can decompress to a gigabyte. Recompression holds all decompressed records in memory, so their
// size is limited.
TEST(BatchValidation, a_decompression_bomb_is_not_recompressed) {
  const std::string zeros(9 << 20, '\0');
  const ValidationSettings settings{.max_message_bytes = 8 << 20, .batch_memory_bytes = 64 << 20};
  for (const Codec codec : {Codec::gzip, Codec::snappy, Codec::lz4, Codec::zstd}) {
    for (const int count : {7, 8}) {
      BatchBuilder builder({.codec = codec});
      for (int i = 0; i < count; ++i) builder.append(clock_ms, as_bytes("key"), as_bytes(zeros));
      Bytes batch = builder.finish();
      ASSERT_LT(batch.size(), static_cast<size_t>(settings.max_message_bytes));
      ValidationSettings recompress_settings = settings;
      recompress_settings.codec = codec == Codec::lz4 ? Codec::snappy : Codec::lz4;
      Bytes batch_copy = batch;
      EXPECT_TRUE(check(batch_copy, settings).has_value()) << codec_name(codec);
      const auto outcome = check(batch, recompress_settings);
      EXPECT_EQ(outcome.has_value(), count == 7) << codec_name(codec);
      if (outcome) continue;
      EXPECT_EQ(outcome.error().code, ErrorCode::message_too_large);
      EXPECT_THAT(outcome.error().message, HasSubstr("67108864 bytes of memory"));
    }
  }
}

TEST(BatchValidation, control_batches_are_coordinator_only_and_stay_uncompressed) {
  BatchBuilder builder({.is_transactional = true, .is_control = true});
  builder.append(clock_ms, as_bytes(std::string_view("\0\0\0\1", 4)), as_bytes(std::string_view("\0\0\0\0\0\0", 6)));
  Bytes batch = builder.finish();
  EXPECT_EQ(check(batch, {}).error().code, ErrorCode::invalid_record);
  const auto validated = check(batch, {.codec = Codec::gzip}, AppendOrigin::coordinator);
  ASSERT_TRUE(validated.has_value());
  EXPECT_FALSE(validated->rewritten.has_value());
}

TEST(BatchValidation, produce_accepts_exactly_one_v2_batch) {
  Bytes two_batches = batch_of(1);
  const Bytes one_batch = two_batches;
  two_batches.insert(two_batches.end(), one_batch.begin(), one_batch.end());
  EXPECT_EQ(extract_single_batch({}, 9).error().code, ErrorCode::invalid_record);
  EXPECT_EQ(extract_single_batch(two_batches, 9).error().code, ErrorCode::invalid_record);
  EXPECT_EQ(extract_single_batch(ByteView(two_batches).first(two_batches.size() - 1), 9)->size(), one_batch.size())
      << "a truncated second batch";
  EXPECT_EQ(extract_single_batch(batch_of(1, {.codec = Codec::zstd}), 6).error().code,
            ErrorCode::unsupported_compression_type);
  EXPECT_TRUE(extract_single_batch(batch_of(1, {.codec = Codec::zstd}), 7).has_value());
}

TEST(BatchValidation, lists_a_limited_number_of_record_errors) {
  BatchBuilder builder({});
  for (int i = 0; i < 5000; ++i) builder.append(clock_ms, std::nullopt, std::nullopt);
  Bytes batch = builder.finish();
  const auto rejected = check(batch, {.is_compacted = true});
  EXPECT_EQ(rejected.error().record_errors.size(), 1000U);
  EXPECT_THAT(rejected.error().message, HasSubstr("5000"));
}

TEST(BatchValidation, compacted_topic_rejects_batch_too_large_to_compact) {
  constexpr size_t memory_bytes = 1 << 20;
  for (const bool is_compacted : {false, true}) {
    const ValidationSettings settings{.batch_memory_bytes = memory_bytes, .is_compacted = is_compacted};
    Bytes small_batch = batch_of(5'000, {.codec = Codec::gzip});
    EXPECT_TRUE(check(small_batch, settings).has_value());
    Bytes large_batch = batch_of(20'000, {.codec = Codec::gzip});  // would fit without the per-record overhead
    const auto outcome = check(large_batch, settings);
    EXPECT_EQ(outcome ? ErrorCode::none : outcome.error().code,
              is_compacted ? ErrorCode::message_too_large : ErrorCode::none);
  }
}

TEST(BatchValidation, only_used_part_of_zstd_window_counts_toward_limit) {
  const auto batch_with = [](size_t value_bytes) {
    BatchBuilder builder({.codec = Codec::zstd});  // uses a 2 MiB window
    builder.append(clock_ms, std::nullopt, Bytes(value_bytes));
    return builder.finish();
  };
  Bytes large = batch_with(8 << 20);
  EXPECT_EQ(check(large, {.batch_memory_bytes = 1 << 20}).error().code, ErrorCode::message_too_large);
  EXPECT_TRUE(check(large, {.batch_memory_bytes = 4 << 20}).has_value());
  Bytes huge = batch_with(70 << 20);
  EXPECT_EQ(check(huge, {.batch_memory_bytes = 4 << 20}).error().code, ErrorCode::message_too_large);
  Bytes small = batch_with(1000);
  EXPECT_TRUE(check(small, {.batch_memory_bytes = 2000}).has_value());
}

}  // namespace
}  // namespace moldau::protocol
