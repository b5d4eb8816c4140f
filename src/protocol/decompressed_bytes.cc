#include "protocol/decompressed_bytes.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/assert.h"

namespace moldau::protocol {

namespace {

constexpr size_t initial_window_bytes = 16 * 1024;

BatchError batch_error(const CompressionError& error) {
  return {error.is_too_large ? BatchError::Reason::too_large : BatchError::Reason::malformed_codec,
          std::string(error.message)};
}

}  // namespace

DecompressedBytes::DecompressedBytes(Codec codec, ByteView compressed, size_t max_bytes, size_t max_buffer_bytes)
    : decompressor_(open_decompressor(codec, compressed, std::min(max_bytes, max_buffer_bytes))),
      remaining_bytes_(max_bytes) {}

result<ByteView, BatchError> DecompressedBytes::peek(size_t count) {
  while (end_ - begin_ < count && !is_at_end_) MOLDAU_CHECK(read_more(count));
  return ByteView(window_).subspan(begin_, end_ - begin_);
}

void DecompressedBytes::consume(size_t count) {
  MOLDAU_ASSERT(count <= end_ - begin_);
  begin_ += count;
}

result<bool, BatchError> DecompressedBytes::skip(size_t count) {
  while (true) {
    const size_t available = std::min(count, end_ - begin_);
    begin_ += available;
    count -= available;
    if (count == 0) return true;
    if (is_at_end_) return false;
    MOLDAU_CHECK(read_more(1));
  }
}

result<bool, BatchError> DecompressedBytes::is_exhausted() {
  if (end_ > begin_) return false;
  if (is_at_end_) return true;
  std::byte probe{};
  auto bytes_read = decompressor_->read(MutableByteView(&probe, 1));
  if (!bytes_read) return fail(batch_error(bytes_read.error()));
  return *bytes_read == 0;
}

// Doubles the window when it is full, rather than allocating based on an untrusted length.
result<void, BatchError> DecompressedBytes::read_more(size_t min_bytes) {
  if (begin_ > 0) {
    std::copy(window_.begin() + static_cast<ptrdiff_t>(begin_), window_.begin() + static_cast<ptrdiff_t>(end_),
              window_.begin());
    end_ -= begin_;
    begin_ = 0;
  }
  if (end_ == window_.size()) {  // the window is full but holds fewer than `min_bytes`
    const size_t size = std::max(initial_window_bytes, std::min({end_ * 2, min_bytes, end_ + remaining_bytes_ + 1}));
    window_ = buffer_->resize(size, end_);
  }

  auto bytes_read = decompressor_->read(window_.subspan(end_));
  if (!bytes_read) return fail(batch_error(bytes_read.error()));
  if (*bytes_read > remaining_bytes_)
    return fail(BatchError{BatchError::Reason::too_large, "the decompressed batch is too large"});
  remaining_bytes_ -= *bytes_read;
  end_ += *bytes_read;
  is_at_end_ = *bytes_read == 0;
  return {};
}

result<void, BatchError> check_record_size(int32_t size, int32_t max_record_bytes) {
  if (size <= max_record_bytes) return {};
  return fail(BatchError{BatchError::Reason::malformed,
                         fmt::format("a record has {} bytes, more than max.decompressed.message.bytes = {} allows",
                                     size, max_record_bytes)});
}

}  // namespace moldau::protocol
