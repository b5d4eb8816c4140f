#include "protocol/batch_validation.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/assert.h"
#include "protocol/batch_builder.h"
#include "protocol/codecs.h"
#include "protocol/record_checks.h"

namespace moldau::protocol {

namespace {

// Size limits for validate_small_batch. At these sizes, validation usually takes 0.3 ms and at most 2 ms, as measured
// with batch_validation_bench.cc.
constexpr size_t max_small_uncompressed_bytes = 1024 * 1024;
constexpr size_t max_small_compressed_bytes = 64 * 1024;
constexpr size_t max_small_decompressed_bytes = 256 * 1024;
constexpr size_t max_small_recompressed_bytes = 16 * 1024;

BatchRejection rejection(ErrorCode code, std::string message) { return {code, std::move(message), {}}; }

BatchRejection rejection(const BatchError& error) {
  switch (error.reason) {
    case BatchError::Reason::too_short:
    case BatchError::Reason::unknown_magic:
    case BatchError::Reason::wrong_crc:
      return rejection(ErrorCode::corrupt_message, error.message);
    case BatchError::Reason::too_large:
      return rejection(ErrorCode::message_too_large, error.message);
    default:
      return rejection(ErrorCode::invalid_record, error.message);
  }
}

result<void, BatchRejection> check_client_batch_header(const RecordBatchHeader& header) {
  const auto invalid = [](std::string message) {
    return fail(rejection(ErrorCode::invalid_record, std::move(message)));
  };
  const int64_t count_by_offsets = int64_t{header.last_offset_delta} + 1;
  if (count_by_offsets <= 0)
    return invalid(fmt::format("the batch has a last offset delta of {}", header.last_offset_delta));
  if (header.count <= 0) return invalid(fmt::format("the batch has an invalid record count of {}", header.count));
  if (count_by_offsets != header.count)
    return invalid(
        fmt::format("the batch spans {} offsets but has a record count of {}", count_by_offsets, header.count));
  if (header.is_control()) return invalid("a client may not write control records");
  if (header.has_producer_id() && header.base_sequence < 0)
    return invalid(fmt::format("the batch has producer id {} but an invalid base sequence of {}", header.producer_id,
                               header.base_sequence));
  return {};
}

result<void, BatchRejection> check_size(size_t size, const ValidationSettings& settings) {
  if (size <= static_cast<size_t>(std::max(settings.max_message_bytes, 0))) return {};
  return fail(rejection(ErrorCode::message_too_large,
                        fmt::format("the batch has {} bytes, more than max.message.bytes = {} allows", size,
                                    settings.max_message_bytes)));
}

BatchRejection make_record_errors_rejection(RecordCheckSummary summary) {
  BatchRejection rejected;
  rejected.code = summary.has_timestamp_error ? ErrorCode::invalid_timestamp : ErrorCode::invalid_record;
  rejected.message = summary.has_timestamp_error
                         ? std::string("One or more records have been rejected due to invalid timestamp")
                         : fmt::format("{} records were rejected; first error: {}", summary.error_count,
                                       summary.errors.front().message);
  rejected.record_errors = std::move(summary.errors);
  return rejected;
}

struct AppendContext {
  AppendOrigin origin;
  Offset first_offset;
  LeaderEpoch epoch;
  int64_t now_ms;
};

// How to process a batch's records, as determined by the batch header and the topic's compression.type.
struct ValidationPlan {
  Codec codec = Codec::none;
  Codec target_codec = Codec::none;
  bool needs_recompression = false;
};

result<ValidationPlan, BatchRejection> check_header(ByteView batch, const AppendContext& append,
                                                    const ValidationSettings& settings) {
  const RecordBatchHeader header = read_batch_header(batch);
  MOLDAU_ASSERT(header.magic == 2 && header.size_bytes() == batch.size());
  const auto invalid = [](std::string message) {
    return fail(rejection(ErrorCode::invalid_record, std::move(message)));
  };
  if (append.origin == AppendOrigin::raft_leader && header.leader_epoch != append.epoch)
    return invalid(fmt::format("the batch has leader epoch {}, but the current leader epoch is {}", header.leader_epoch,
                               append.epoch));
  if (append.origin == AppendOrigin::client && header.base_offset != Offset(0))
    return invalid(
        fmt::format("the batch has base offset {}, but a produced batch must have base offset 0", header.base_offset));
  MOLDAU_CHECK(check_size(batch.size(), settings));
  if (!is_batch_crc_valid(batch))
    return fail(rejection(
        ErrorCode::corrupt_message,
        fmt::format("CRC mismatch: the batch has stored CRC {:#x}, computed CRC {:#x}", header.crc, batch_crc(batch))));
  const auto codec = header.codec();
  if (!codec) return invalid(fmt::format("the batch has unknown compression codec {}", header.attributes & codec_mask));
  if (append.origin == AppendOrigin::client) MOLDAU_CHECK(check_client_batch_header(header));

  ValidationPlan plan{.codec = *codec, .target_codec = settings.codec.value_or(*codec)};
  plan.needs_recompression = plan.target_codec != *codec && !(*codec == Codec::none && header.is_control());
  return plan;
}

// Sets the offset, leader epoch and timestamps of the batch in place.
ValidatedBatch patch_in_place(MutableByteView batch, const AppendContext& append, const ValidationSettings& settings,
                              int64_t max_timestamp_ms) {
  patch_base_offset(batch, append.first_offset);
  patch_leader_epoch(batch, append.epoch);
  if (settings.timestamp_type == TimestampType::log_append_time)
    patch_timestamp(batch, TimestampType::log_append_time, append.now_ms);
  else
    patch_timestamp(batch, TimestampType::create_time, max_timestamp_ms);
  return {.header = read_batch_header(batch), .rewritten = std::nullopt};
}

BatchBuilder builder_for(ByteView batch, const ValidationPlan& plan, const AppendContext& append,
                         const ValidationSettings& settings) {
  const RecordBatchHeader header = read_batch_header(batch);
  return BatchBuilder({.codec = plan.target_codec,
                       .level = settings.codec_level,
                       .base_offset = append.first_offset,
                       .leader_epoch = append.epoch,
                       .timestamp_type = settings.timestamp_type,
                       .log_append_time_ms = append.now_ms,
                       .producer_id = header.producer_id,
                       .producer_epoch = header.producer_epoch,
                       .base_sequence = header.base_sequence,
                       .is_transactional = header.is_transactional(),
                       .is_control = header.is_control()});
}

// Validates the records and, if the plan requires it, recompresses them. If the decompressed records exceed
// `decompressed_limit_bytes`, fails with MESSAGE_TOO_LARGE and sets `*is_within_limit` (if not null) to false.
result<ValidatedBatch, BatchRejection> validate_records(MutableByteView batch, const ValidationPlan& plan,
                                                        const AppendContext& append, const ValidationSettings& settings,
                                                        size_t decompressed_limit_bytes, bool* is_within_limit) {
  std::optional<BatchBuilder> builder;
  const RecordBatchHeader header = read_batch_header(batch);
  // Recompression and compaction hold all decompressed records in memory, and a small batch can expand enormously.
  const bool is_buffered = (plan.needs_recompression || settings.is_compacted);
  if (is_buffered)
    decompressed_limit_bytes =
        std::min(decompressed_limit_bytes, max_decompressed_bytes(header, settings.batch_memory_bytes));
  // An uncompressed batch larger than max.message.bytes will be rejected anyway, so stop copying records at that size.
  const size_t max_copied_bytes =
      plan.target_codec == Codec::none ? static_cast<size_t>(std::max(settings.max_message_bytes, 0)) : SIZE_MAX;
  if (plan.needs_recompression) builder.emplace(builder_for(batch, plan, append, settings));
  auto summary = builder ? check_and_copy_records(batch, settings, append.now_ms, decompressed_limit_bytes,
                                                  max_copied_bytes, *builder)
                         : check_records(batch, plan.codec, settings, append.now_ms, decompressed_limit_bytes);
  if (!summary) {
    if (summary.error().reason != BatchError::Reason::too_large) return fail(rejection(summary.error()));
    if (is_within_limit != nullptr) *is_within_limit = false;
    return fail(rejection(ErrorCode::message_too_large,
                          fmt::format("{}: this broker has {} bytes of memory to decompress, recompress "
                                      "(compression.type) or compact one batch. Send smaller batches",
                                      summary.error().message, settings.batch_memory_bytes)));
  }
  if (summary->error_count > 0) return fail(make_record_errors_rejection(std::move(*summary)));

  if (builder) {
    if (plan.target_codec == Codec::none) MOLDAU_CHECK(check_size(builder->uncompressed_size_bytes(), settings));
    Bytes rewritten = builder->finish();
    MOLDAU_CHECK(check_size(rewritten.size(), settings));
    return ValidatedBatch{.header = read_batch_header(rewritten), .rewritten = std::move(rewritten)};
  }
  if (plan.codec != Codec::none && !summary->has_consecutive_offsets)
    return fail(
        rejection(ErrorCode::invalid_record, "the offset deltas in the compressed batch are not consecutive from 0"));
  return patch_in_place(batch, append, settings, summary->max_timestamp_ms);
}

}  // namespace

result<ByteView, BatchRejection> extract_single_batch(ByteView records, int16_t produce_version) {
  constexpr int16_t first_version_with_zstd = 7;
  const auto invalid = [](std::string_view message) {
    return fail(rejection(ErrorCode::invalid_record, std::string(message)));
  };
  BatchCursor cursor(records);
  const auto first = cursor.next();
  if (!first) return fail(rejection(first.error()));
  if (!*first) return invalid("the Produce request contains no complete batch for a partition");
  if ((*first)->magic != 2)
    return invalid(fmt::format("a Produce request requires batches of magic 2, not {}", (*first)->magic));
  const ByteView batch = (*first)->bytes;
  if (produce_version < first_version_with_zstd && read_batch_header(batch).codec() == Codec::zstd)
    return fail(rejection(ErrorCode::unsupported_compression_type,
                          fmt::format("Produce version {} does not allow zstd", produce_version)));
  const auto second = cursor.next();
  if (!second) return fail(rejection(second.error()));
  if (*second) return invalid("the Produce request contains more than one batch for a partition");
  return batch;
}

std::optional<result<ValidatedBatch, BatchRejection>> validate_small_batch(MutableByteView batch, AppendOrigin origin,
                                                                           const ValidationSettings& settings,
                                                                           Offset first_offset, LeaderEpoch epoch,
                                                                           int64_t now_ms) {
  const AppendContext append{origin, first_offset, epoch, now_ms};
  const auto plan = check_header(batch, append, settings);
  if (!plan) return fail(BatchRejection(plan.error()));
  const bool is_compressed = plan->codec != Codec::none;
  if (batch.size() > (plan->needs_recompression ? max_small_recompressed_bytes
                      : is_compressed           ? max_small_compressed_bytes
                                                : max_small_uncompressed_bytes))
    return std::nullopt;
  const size_t limit_bytes = plan->needs_recompression ? max_small_recompressed_bytes : max_small_decompressed_bytes;
  // Check the frame's declared content size first. Discovering the excess size during decompression would decompress
  // most of the batch twice: here and again in validate_batch.
  if (plan->codec == Codec::zstd && declared_zstd_bytes(batch.subspan(record_batch_header_bytes)) > limit_bytes)
    return std::nullopt;
  bool is_small = true;
  auto validated = validate_records(batch, *plan, append, settings, limit_bytes, &is_small);
  if (!is_small) return std::nullopt;
  return validated;
}

result<ValidatedBatch, BatchRejection> validate_batch(MutableByteView batch, AppendOrigin origin,
                                                      const ValidationSettings& settings, Offset first_offset,
                                                      LeaderEpoch epoch, int64_t now_ms) {
  const AppendContext append{origin, first_offset, epoch, now_ms};
  MOLDAU_TRY(const ValidationPlan plan, check_header(batch, append, settings));
  // Bound the decompression work too. A node with little memory has few compute threads, so one batch must not occupy a
  // thread for long.
  return validate_records(batch, plan, append, settings,
                          std::min(decompressed_max_bytes, 16 * settings.batch_memory_bytes), nullptr);
}

}  // namespace moldau::protocol
