#include "protocol/decompressed_bytes.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/assert.h"

namespace moldau::protocol {

namespace {

constexpr size_t window_first_bytes = 16 * 1024;

BatchError batch_error(const CompressionError& error) {
  return {error.is_too_large ? BatchError::Reason::too_large : BatchError::Reason::malformed_codec,
          std::string(error.what)};
}

}  // namespace

DecompressedBytes::DecompressedBytes(Codec codec, ByteView compressed, size_t max_bytes, size_t max_buffer_bytes)
    : decompressor_(open_decompressor(codec, compressed, std::min(max_bytes, max_buffer_bytes))),
      left_bytes_(max_bytes) {}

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
    const size_t here = std::min(count, end_ - begin_);
    begin_ += here;
    count -= here;
    if (count == 0) return true;
    if (is_at_end_) return false;
    MOLDAU_CHECK(read_more(1));
  }
}

result<bool, BatchError> DecompressedBytes::ends_here() {
  if (end_ > begin_) return false;
  if (is_at_end_) return true;
  std::byte lost{};
  auto got = decompressor_->read(MutableByteView(&lost, 1));
  if (!got) return fail(batch_error(got.error()));
  return *got == 0;
}

// Doubles the window when it is full, rather than allocating based on an untrusted length.
result<void, BatchError> DecompressedBytes::read_more(size_t wanted) {
  if (begin_ > 0) {
    std::copy(window_.begin() + static_cast<ptrdiff_t>(begin_), window_.begin() + static_cast<ptrdiff_t>(end_),
              window_.begin());
    end_ -= begin_;
    begin_ = 0;
  }
  if (end_ == window_.size()) {  // full, but smaller than `min_bytes`
    const size_t size = std::max(window_first_bytes, std::min({end_ * 2, wanted, end_ + left_bytes_ + 1}));
    window_ = buffer_->resize(size, end_);
  }

  auto got = decompressor_->read(window_.subspan(end_));
  if (!got) return fail(batch_error(got.error()));
  if (*got > left_bytes_) return fail(BatchError{BatchError::Reason::too_large, "the decompressed batch is too large"});
  left_bytes_ -= *got;
  end_ += *got;
  is_at_end_ = *got == 0;
  return {};
}

result<void, BatchError> check_record_size(int32_t size, int32_t max_record_bytes) {
  if (size <= max_record_bytes) return {};
  return fail(BatchError{BatchError::Reason::malformed,
                         fmt::format("a record has {} bytes, more than max.decompressed.message.bytes = {} allows",
                                     size, max_record_bytes)});
}

}  // namespace moldau::protocol
