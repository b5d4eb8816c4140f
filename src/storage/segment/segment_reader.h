// SegmentReader: reads the complete batches in a byte range of a log file, block by block, for compaction.
//
// Every batch, of any magic, is validated first: framing, increasing offsets, and CRC. A corrupt_message error includes
// the file position.
#pragma once

#include "protocol/record_batch.h"
#include "runtime/file.h"
#include "storage/error.h"

namespace moldau::storage {

class SegmentReader {
 public:
  // Reads [position, end) in blocks of about `block_bytes`. A larger batch is read as a block of its own.
  SegmentReader(runtime::FilePtr file, uint64_t position, uint64_t end, uint32_t block_bytes);

  // Calls `visit(batch)` for each batch, until `visit` returns false or `should_yield(bytes)` returns true.
  // `should_yield` is called between blocks with the number of bytes read so far in this call. Returns the number of
  // bytes read, or 0 at the end of the range. This function blocks on disk I/O, so call it off the shard: several
  // blocks then cost a single thread handoff, and each block is processed while it is still in the CPU cache.
  template <class Visit, class ShouldYield>
  log_result<uint64_t> read_batches(Visit visit, ShouldYield should_yield);

 private:
  // The next block of one or more complete batches; empty at the end. Valid until the next call. A trailing partial
  // batch is deferred to the next block.
  [[nodiscard]] log_result<ByteView> next();
  // The batch at position `at` in the block; null if it is incomplete.
  [[nodiscard]] log_result<std::optional<ByteView>> batch_at(ByteView block, size_t at);

  runtime::FilePtr file_;
  uint64_t position_;
  uint64_t end_;
  uint32_t block_bytes_;
  Bytes block_;
  Offset next_offset_{0};
};

template <class Visit, class ShouldYield>
log_result<uint64_t> SegmentReader::read_batches(Visit visit, ShouldYield should_yield) {
  uint64_t bytes_read = 0;
  do {
    MOLDAU_TRY(const ByteView block, next());
    if (block.empty()) break;
    bytes_read += block.size();
    for (size_t at = 0;;) {
      MOLDAU_TRY(const std::optional<ByteView> batch, batch_at(block, at));
      if (!batch) break;
      MOLDAU_TRY(const bool should_continue, visit(*batch));
      if (!should_continue) return bytes_read;
      at += batch->size();
    }
  } while (!should_yield(bytes_read));
  return bytes_read;
}

}  // namespace moldau::storage
