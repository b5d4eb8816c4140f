#include "storage/batch_verifier.h"

#include <fmt/format.h>
#include <zlib.h>

#include <algorithm>

#include "base/crc32c.h"
#include "protocol/legacy_batch.h"
#include "storage/newer_format.h"

namespace moldau::storage {

using protocol::RecordBatchHeader;

namespace {
constexpr int32_t min_legacy_length = 14;
constexpr size_t crc_range_start = 21;         // position of the attributes field
constexpr size_t legacy_crc_range_start = 16;  // position of the magic byte
constexpr size_t legacy_crc_position = 12;
}  // namespace

BatchVerifier::BatchVerifier(const Bounds& bounds, Visitor visit)
    : bounds_(bounds),
      visit_(std::move(visit)),
      consumed_end_(bounds.start_position),
      batch_position_(bounds.start_position),
      next_offset_(bounds.min_offset) {}

bool BatchVerifier::mark_corrupt(std::string reason) {
  corruption_ = std::move(reason);
  return false;
}

void BatchVerifier::add_to_crc(ByteView bytes) {
  if (header_.magic >= 2)
    crc_ = crc32c(bytes, crc_);
  else
    crc_ = static_cast<uint32_t>(crc32_z(crc_, reinterpret_cast<const Bytef*>(bytes.data()), bytes.size()));
}

bool BatchVerifier::consume(ByteView bytes) {
  if (is_corrupt()) return false;
  while (!bytes.empty()) {
    if (!has_header_) {
      if (needed_bytes_ == 0)
        needed_bytes_ = std::min<uint64_t>(protocol::record_batch_header_bytes, bounds_.file_size - batch_position_);
      const size_t chunk_bytes = std::min(needed_bytes_ - buffered_bytes_, bytes.size());
      std::copy_n(bytes.data(), chunk_bytes, header_buffer_.data() + buffered_bytes_);
      buffered_bytes_ += chunk_bytes;
      consumed_end_ += chunk_bytes;
      bytes = bytes.subspan(chunk_bytes);
      if (buffered_bytes_ < needed_bytes_) return true;
      if (!parse_header()) return false;
      if (batch_position_ >= bounds_.stop_position) return false;
    } else {
      const auto chunk_bytes = static_cast<size_t>(std::min<uint64_t>(remaining_bytes_, bytes.size()));
      add_to_crc(bytes.first(chunk_bytes));
      remaining_bytes_ -= chunk_bytes;
      consumed_end_ += chunk_bytes;
      bytes = bytes.subspan(chunk_bytes);
    }
    if (has_header_ && remaining_bytes_ == 0 && !finish_batch()) return false;
  }
  return batch_position_ < bounds_.file_size;
}

bool BatchVerifier::parse_header() {
  corrupt_header_.reset();
  const ByteView buffered(header_buffer_.data(), buffered_bytes_);
  const uint64_t bytes_left = bounds_.file_size - batch_position_;
  if (buffered_bytes_ <= protocol::batch_up_to_magic_bytes)
    return mark_corrupt(fmt::format("a partial batch header of {} bytes", bytes_left));
  const auto length = load_be<int32_t>(buffered.data() + 8);
  const auto magic = load_be<int8_t>(buffered.data() + 16);
  if (magic > max_supported_magic && magic <= max_plausible_magic)
    return mark_corrupt("a batch with " + describe_newer_magic(magic));
  if (magic < 0 || magic > max_supported_magic)
    return mark_corrupt(fmt::format("a batch with invalid magic {}", magic));
  const uint64_t size = uint64_t{protocol::batch_overhead_bytes} + static_cast<uint32_t>(std::max(length, 0));
  if (length < min_legacy_length || (magic == 2 && size < protocol::record_batch_header_bytes))
    return mark_corrupt(fmt::format("a batch with invalid length {}", length));
  if (size > bytes_left)
    return mark_corrupt(fmt::format("a batch of {} bytes with only {} bytes left in the file", size, bytes_left));
  header_ = protocol::read_header_any_magic(buffered);
  corrupt_header_ = header_;
  const Offset last_offset = header_.last_offset();
  if (header_.base_offset < next_offset_) {
    // The CRC does not cover the base offset, so either batch may be at fault. Blame the previous batch if it follows
    // an offset gap and this batch would be in order without that gap.
    const bool is_previous_at_fault =
        previous_header_ && previous_header_->base_offset > previous_min_offset_ &&
        header_.base_offset >= previous_min_offset_ + previous_header_->last_offset_delta + 1;
    std::string reason =
        fmt::format("a batch with offset {} instead of expected offset {}", header_.base_offset, next_offset_);
    if (is_previous_at_fault) {
      reason = fmt::format("a batch with offset {} before a batch with offset {}", previous_header_->base_offset,
                           header_.base_offset);
      corrupt_header_ = previous_header_;
      batch_position_ = previous_position_;
      next_offset_ = previous_min_offset_;
    }
    return mark_corrupt(std::move(reason));
  }
  if (header_.last_offset_delta < 0 || last_offset < header_.base_offset || last_offset >= bounds_.offset_limit)
    return mark_corrupt(fmt::format("a batch with invalid offsets {} to {} (must be below {})", header_.base_offset,
                                    last_offset, bounds_.offset_limit));
  if (bounds_.epochs != nullptr) {
    if ((previous_header_ || bounds_.is_min_offset_exact) && header_.base_offset != next_offset_)
      return mark_corrupt(
          fmt::format("a batch with offset {} instead of expected offset {}", header_.base_offset, next_offset_));
    if (batch_position_ + size == bounds_.file_size && bounds_.end_offset != no_offset && !previous_header_ &&
        !bounds_.is_min_offset_exact && header_.next_offset() != bounds_.end_offset)
      return mark_corrupt(
          fmt::format("a final batch that ends at offset {} instead of {}", last_offset, bounds_.end_offset - 1));
    if (const auto epoch = bounds_.epochs->epoch_of(last_offset); epoch && magic == 2 && *epoch != header_.leader_epoch)
      return mark_corrupt(fmt::format("a batch with leader epoch {} instead of {}", header_.leader_epoch, *epoch));
  }
  if (previous_header_ && is_first_pair_ && !bounds_.is_min_offset_exact && header_.base_offset != next_offset_)
    return mark_corrupt(fmt::format("a batch with offset {} after a batch that ends at offset {}", header_.base_offset,
                                    next_offset_ - 1));
  if (previous_header_) is_first_pair_ = false;
  crc_ = 0;
  add_to_crc(buffered.subspan(
      magic == 2 ? crc_range_start : legacy_crc_range_start,
      std::min<uint64_t>(size, buffered_bytes_) - (magic == 2 ? crc_range_start : legacy_crc_range_start)));
  remaining_bytes_ = size - std::min<uint64_t>(size, buffered_bytes_);
  has_header_ = true;
  return true;
}

bool BatchVerifier::finish_batch() {
  const uint32_t stored_crc =
      header_.magic >= 2 ? header_.crc : load_be<uint32_t>(header_buffer_.data() + legacy_crc_position);
  if (crc_ != stored_crc)
    return mark_corrupt(
        fmt::format("a checksum mismatch in the batch at offset {} (computed CRC {:08x}, stored CRC {:08x})",
                    header_.base_offset, crc_, stored_crc));
  if (visit_) visit_(header_, batch_position_);
  previous_header_ = header_;
  previous_position_ = batch_position_;
  previous_min_offset_ = next_offset_;
  next_offset_ = header_.next_offset();
  batch_position_ += header_.size_bytes();
  // A small v0 or v1 message can be shorter than the buffered header; the excess bytes belong to the next batch.
  const size_t used_bytes = std::min<size_t>(header_.size_bytes(), buffered_bytes_);
  std::copy(header_buffer_.begin() + static_cast<ptrdiff_t>(used_bytes),
            header_buffer_.begin() + static_cast<ptrdiff_t>(buffered_bytes_), header_buffer_.begin());
  buffered_bytes_ -= used_bytes;
  needed_bytes_ = batch_position_ < bounds_.file_size
                      ? std::min<uint64_t>(protocol::record_batch_header_bytes, bounds_.file_size - batch_position_)
                      : 0;
  has_header_ = false;
  corrupt_header_.reset();
  if (needed_bytes_ == 0 || buffered_bytes_ < needed_bytes_) return true;
  if (!parse_header() || batch_position_ >= bounds_.stop_position) return false;
  return remaining_bytes_ > 0 || finish_batch();
}

void BatchVerifier::finish() {
  if (is_corrupt() || batch_position_ >= bounds_.stop_position || batch_position_ >= bounds_.file_size) return;
  (void)mark_corrupt(
      fmt::format("an incomplete batch of only {} bytes at the end of the file", consumed_end_ - batch_position_));
}

}  // namespace moldau::storage
