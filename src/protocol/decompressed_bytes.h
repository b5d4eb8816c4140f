// A sliding window over the decompressed bytes of a batch, for reading or skipping records. The window holds the
// requested bytes plus the output of at most one extra decompressor read.
#pragma once

#include <memory>

#include "base/bytes.h"
#include "base/result.h"
#include "protocol/batch_error.h"
#include "protocol/compression.h"
#include "protocol/recycled.h"

namespace moldau::protocol {

class DecompressedBytes {
 public:
  // Reads fail with `too_large` if the decompressed data exceeds `max_bytes`, or if the codec needs a buffer larger
  // than `max_buffer_bytes`.
  DecompressedBytes(Codec codec, ByteView compressed, size_t max_bytes, size_t max_buffer_bytes = SIZE_MAX);

  // Returns the next bytes: at least `count`, unless the data ends first. Valid until the next call.
  [[nodiscard]] result<ByteView, BatchError> peek(size_t count);
  // Advances past bytes returned by peek().
  void consume(size_t count);
  // Advances past bytes without keeping them. Returns false if the data ends first.
  [[nodiscard]] result<bool, BatchError> skip(size_t count);
  // Whether all data has been consumed. Views from peek() stay valid, but the check may discard a byte, so do not read
  // after calling it.
  [[nodiscard]] result<bool, BatchError> is_exhausted();

 private:
  [[nodiscard]] result<void, BatchError> read_more(size_t min_bytes);

  std::unique_ptr<Decompressor> decompressor_;
  Recycled<ScratchBuffer<64 * 1024>> buffer_;
  MutableByteView window_;  // points into buffer_
  size_t begin_ = 0;        // start of unconsumed data
  size_t end_ = 0;          // end of data read
  size_t remaining_bytes_;
  bool is_at_end_ = false;
};

// Rejects a record that exceeds the topic's max.decompressed.message.bytes; `size` is the record's length prefix.
[[nodiscard]] result<void, BatchError> check_record_size(int32_t size, int32_t max_record_bytes);

}  // namespace moldau::protocol
