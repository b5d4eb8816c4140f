#include "storage/batch_scanner.h"

#include <algorithm>
#include <cerrno>

#include "base/assert.h"
#include "protocol/legacy_batch.h"
#include "runtime/shard.h"

namespace moldau::storage {
namespace {
constexpr uint64_t header_read_ahead_bytes = 4096;  // the default index.interval.bytes
constexpr uint64_t batch_read_ahead_bytes = 256 * 1024;
constexpr int32_t min_batch_length = 14;  // the minimum across all Kafka message formats
}  // namespace

BatchScanner::BatchScanner(runtime::FilePtr file, uint64_t position, uint64_t end, ScanDepth depth)
    : file_(std::move(file)), position_(position), end_(end), depth_(depth) {}

BatchScanner::ScanStep BatchScanner::step() {
  const uint64_t bytes_left = end_ > position_ ? end_ - position_ : 0;
  if (bytes_left < protocol::batch_up_to_magic_bytes) return ScanStep::end;
  const uint64_t header_bytes = std::min<uint64_t>(bytes_left, protocol::record_batch_header_bytes);
  if (!is_buffered(position_, header_bytes)) {
    needed_bytes_ = header_bytes;
    return ScanStep::need_bytes;
  }
  const std::byte* batch_start = buffer_.data() + (position_ - buffer_position_);
  const auto length = load_be<int32_t>(batch_start + 8);
  if (length < min_batch_length) {
    corruption_ = fmt::format("invalid batch length {} at position {}", length, position_);
    return ScanStep::corrupt;
  }
  const uint64_t size = uint64_t{protocol::batch_overhead_bytes} + static_cast<uint32_t>(length);
  if (size > bytes_left) return ScanStep::end;
  const auto magic = load_be<int8_t>(batch_start + 16);
  if (magic > max_supported_magic && magic <= max_plausible_magic && load_be<int64_t>(batch_start) >= 0) {
    newer_batch_ = {.position = position_, .offset = Offset(load_be<int64_t>(batch_start)), .magic = magic};
    corruption_ = fmt::format("a batch at position {} with {}", position_, describe_newer_magic(magic));
    return ScanStep::corrupt;
  }
  if (magic < 0 || magic > max_supported_magic ||
      (magic == max_supported_magic && size < protocol::record_batch_header_bytes)) {
    corruption_ = fmt::format("invalid magic {} or length {} at position {}", magic, length, position_);
    return ScanStep::corrupt;
  }
  if (depth_ == ScanDepth::whole_batches && !is_buffered(position_, size)) {
    needed_bytes_ = size;
    return ScanStep::need_bytes;
  }
  header_ = protocol::read_header_any_magic(ByteView(batch_start, header_bytes));
  // Reject negative offsets, so that the difference of two offsets cannot overflow.
  if (std::min(header_.base_offset, header_.last_offset()) < Offset(0)) {
    corruption_ =
        fmt::format("invalid offsets {} to {} at position {}", header_.base_offset, header_.last_offset(), position_);
    return ScanStep::corrupt;
  }
  batch_position_ = position_;
  position_ += size;
  return ScanStep::batch;
}

runtime::task<log_result<bool>> BatchScanner::fill_and_step() {
  const uint64_t read_ahead_bytes = depth_ == ScanDepth::headers ? header_read_ahead_bytes : batch_read_ahead_bytes;
  const uint64_t size = std::min(end_ - position_, std::max(needed_bytes_, read_ahead_bytes));
  buffer_.resize(size);
  buffer_position_ = position_;
  MOLDAU_CO_TRY(const size_t bytes_read, co_await file_->read_at(position_, buffer_));
  buffer_.resize(bytes_read);
  if (bytes_read < needed_bytes_)
    co_return fail(Error(protocol::ErrorCode::corrupt_message, file_->path() + " is shorter than expected"));
  if ((bytes_since_yield_ += bytes_read) >= batch_read_ahead_bytes && runtime::Shard::current_or_null() != nullptr) {
    bytes_since_yield_ = 0;
    co_await runtime::yield();
  }
  co_return co_await next();
}

ByteView BatchScanner::bytes() const {
  MOLDAU_ASSERT(depth_ == ScanDepth::whole_batches && is_buffered(batch_position_, header_.size_bytes()));
  return ByteView(buffer_).subspan(batch_position_ - buffer_position_, header_.size_bytes());
}

runtime::task<log_result<bool>> BatchScanner::next() {
  const ScanStep found = step();
  return found == ScanStep::need_bytes ? fill_and_step() : runtime::ready(log_result<bool>(found == ScanStep::batch));
}

}  // namespace moldau::storage
