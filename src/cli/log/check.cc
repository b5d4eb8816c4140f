#include "cli/log/check.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "protocol/legacy_batch.h"
#include "protocol/record_batch.h"
#include "storage/newer_format.h"

namespace moldau::cli {

namespace {

constexpr size_t max_decompressed_batch_bytes = 1U << 30;

bool is_all_zeros(ByteView bytes) {
  return std::ranges::all_of(bytes, [](std::byte byte) { return byte == std::byte{0}; });
}

struct OffsetRange {
  int64_t first = -1;
  int64_t last = -1;
};

// Returns the number of records in a batch. On failure, returns null and describes the first error in `reason`.
std::optional<int64_t> check_records(ByteView bytes, int8_t magic, OffsetRange& offsets, std::string& reason) {
  if (magic < 2) {
    const auto legacy = protocol::read_legacy_batch(bytes, max_decompressed_batch_bytes);
    if (!legacy || legacy->records_error || !legacy->is_crc_valid) {
      reason = !legacy                 ? legacy.error().message
               : !legacy->is_crc_valid ? "CRC mismatch"
                                       : legacy->records_error->message;
      return std::nullopt;
    }
    if (!legacy->records.empty()) {
      offsets.first = legacy->records.front().offset.value();
      offsets.last = legacy->records.back().offset.value();
    }
    return static_cast<int64_t>(legacy->records.size());
  }
  const protocol::RecordBatchHeader header = protocol::read_batch_header(bytes);
  offsets = {header.base_offset.value(), header.last_offset().value()};
  if (!protocol::is_batch_crc_valid(bytes)) {
    reason = fmt::format("CRC mismatch: stored {:08x}, computed {:08x}", header.crc, protocol::batch_crc(bytes));
    return std::nullopt;
  }
  if (header.last_offset_delta < 0) {
    reason = fmt::format("invalid last offset delta {}", header.last_offset_delta);
    return std::nullopt;
  }
  protocol::RecordIterator records(bytes, max_decompressed_batch_bytes);
  int64_t count = 0;
  int64_t previous_offset = header.base_offset.value() - 1;
  while (true) {
    const auto next = records.next();
    if (!next) {
      reason = fmt::format("record {} cannot be read: {}", count, next.error().message);
      return std::nullopt;
    }
    if (*next == nullptr) return count;
    const int64_t offset = (*next)->offset.value();
    if (offset <= previous_offset || offset > header.last_offset().value()) {
      reason = fmt::format("record {} has offset {} after {}, in a batch of offsets {} to {}", count, offset,
                           previous_offset, header.base_offset.value(), header.last_offset().value());
      return std::nullopt;
    }
    previous_offset = offset;
    ++count;
  }
}

}  // namespace

std::string describe_framing_error(ByteView bytes, const protocol::BatchError& error) {
  if (error.reason != protocol::BatchError::Reason::unknown_magic) return error.message;
  const auto magic = load_be<int8_t>(bytes.data() + protocol::batch_up_to_magic_bytes - 1);
  return magic > storage::max_supported_magic && magic <= storage::max_plausible_magic
             ? "a batch of " + storage::describe_newer_magic(magic)
             : error.message;
}

SegmentCheckResult check_segment(const std::string& path, ByteView bytes, int64_t base_offset,
                                 int64_t previous_end_offset, storage::IndexVerifier* indexes,
                                 std::vector<Corruption>& corruptions) {
  SegmentCheckResult segment;
  int64_t next_offset = std::max(base_offset, previous_end_offset);
  if (previous_end_offset > base_offset && base_offset >= 0 && !bytes.empty()) {
    corruptions.push_back({path, 0,
                           fmt::format("the segment starts at offset {}, but the previous one ends at {}", base_offset,
                                       previous_end_offset - 1)});
  }
  protocol::BatchCursor cursor(bytes);
  while (true) {
    const uint64_t position = cursor.position();
    const auto next = cursor.next();
    if (!next) {
      corruptions.push_back(
          {path, position,
           fmt::format("no valid batch at this position: {}; skipped the remaining {} bytes",
                       describe_framing_error(bytes.subspan(position), next.error()), bytes.size() - position)});
      return segment;
    }
    if (!*next) break;
    OffsetRange offsets{(*next)->base_offset.value(), (*next)->base_offset.value()};
    std::string reason;
    const auto count = check_records((*next)->bytes, (*next)->magic, offsets, reason);
    if (!count) {
      corruptions.push_back(
          {path, position,
           fmt::format("the batch with offsets {} to {} is corrupt: {}", offsets.first, offsets.last, reason)});
    } else if (offsets.first < next_offset) {
      corruptions.push_back({path, position,
                             fmt::format("non-monotonic offsets: the batch starts at {}, expected {} or higher",
                                         offsets.first, next_offset)});
    }
    segment.records += count.value_or(0);
    next_offset = std::max(next_offset, offsets.last + 1);
    if (indexes != nullptr) indexes->add_batch(protocol::read_header_any_magic((*next)->bytes), position);
    ++segment.batches;
    segment.end_offset = offsets.last + 1;
    segment.valid_bytes = cursor.position();
  }
  if (segment.valid_bytes < bytes.size()) {
    const uint64_t trailing_bytes = bytes.size() - segment.valid_bytes;
    const bool is_preallocated = is_all_zeros(bytes.subspan(segment.valid_bytes));
    if (!is_preallocated)
      corruptions.push_back(
          {path, segment.valid_bytes, fmt::format("the last {} bytes are an incomplete batch", trailing_bytes)});
  }
  return segment;
}

}  // namespace moldau::cli
