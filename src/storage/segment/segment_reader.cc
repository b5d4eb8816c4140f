#include "storage/segment/segment_reader.h"

#include <algorithm>
#include <cerrno>

#include "protocol/legacy_batch.h"

namespace moldau::storage {

using protocol::ErrorCode;

SegmentReader::SegmentReader(runtime::FilePtr file, uint64_t position, uint64_t end, uint32_t block_bytes)
    : file_(std::move(file)), position_(position), end_(end), block_bytes_(std::max(block_bytes, uint32_t{4096})) {}

log_result<ByteView> SegmentReader::next() {
  if (position_ >= end_) return ByteView{};
  uint64_t read_size = std::min<uint64_t>(block_bytes_, end_ - position_);
  while (true) {
    block_.resize(read_size);
    MOLDAU_TRY(const size_t bytes_read, file_->read_blocking(position_, block_));
    if (bytes_read < read_size) return fail(Error(runtime::IoError{EIO, "read", file_->path()}));
    // Find the end of the complete batches, and the size of the first batch in case it exceeds the block.
    size_t complete_bytes = 0;
    uint64_t first_batch_bytes = protocol::batch_up_to_magic_bytes;
    while (block_.size() - complete_bytes >= protocol::batch_overhead_bytes) {
      const auto length = load_be<int32_t>(block_.data() + complete_bytes + 8);
      if (length < 0)
        return fail(Error(ErrorCode::corrupt_message, fmt::format("invalid batch length {} at position {} of {}",
                                                                  length, position_ + complete_bytes, file_->path())));
      const uint64_t size = uint64_t{protocol::batch_overhead_bytes} + static_cast<uint32_t>(length);
      if (complete_bytes == 0) first_batch_bytes = size;
      if (size > block_.size() - complete_bytes) break;
      complete_bytes += size;
    }
    if (complete_bytes > 0) {
      position_ += complete_bytes;
      return ByteView(block_).first(complete_bytes);
    }
    if (first_batch_bytes > end_ - position_)
      return fail(Error(ErrorCode::corrupt_message,
                        fmt::format("the batch at position {} of {} is truncated", position_, file_->path())));
    read_size = std::max(first_batch_bytes, read_size);
  }
}

log_result<std::optional<ByteView>> SegmentReader::batch_at(ByteView block, size_t at) {
  const auto corruption_error = [&](std::string_view reason) {
    return fail(Error(ErrorCode::corrupt_message,
                      fmt::format("{} at position {} of {}", reason, position_ - block.size() + at, file_->path())));
  };
  protocol::BatchCursor cursor(block.subspan(at));
  const auto next = cursor.next();
  if (!next) return corruption_error(next.error().message);
  if (!*next) return std::optional<ByteView>{};
  const ByteView bytes = (*next)->bytes;
  const protocol::RecordBatchHeader header = protocol::read_header_any_magic(bytes);
  if (header.base_offset < next_offset_ || header.last_offset_delta < 0 || header.last_offset() < header.base_offset)
    return corruption_error(fmt::format("invalid offsets {} to {} (expected at least {})", header.base_offset,
                                        header.last_offset(), next_offset_));
  if (!protocol::is_crc_valid_any_magic(bytes))
    return corruption_error(fmt::format("checksum mismatch in the batch with offset {}", header.base_offset));
  next_offset_ = header.next_offset();
  return bytes;
}

}  // namespace moldau::storage
