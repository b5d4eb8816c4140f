// BatchScanner: iterates over the batches in a byte range of a log file, reading ahead in blocks.
//
//   MOLDAU_FOR_EACH_BATCH(scanner) { use scanner.header() and scanner.position() }
//   if (scanner.is_corrupt()) ...
// A batch that extends past the range ends the scan; only an invalid length, magic or offset is corruption. With
// ScanDepth::whole_batches each batch's bytes are available; otherwise only headers are read. The file may grow
// during the scan, but the scanner stops at the given end position.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "protocol/record_batch.h"
#include "runtime/file.h"
#include "storage/error.h"
#include "storage/newer_format.h"

namespace moldau::storage {

enum class ScanDepth : uint8_t { headers, whole_batches };

class BatchScanner {
 public:
  BatchScanner(runtime::FilePtr file, uint64_t position, uint64_t end, ScanDepth depth = ScanDepth::headers);

  // Returns false at the end of the range, or at corruption. A long scan yields, so that it does not starve the shard.
  runtime::task<log_result<bool>> next();
  [[nodiscard]] bool is_corrupt() const { return !corruption_.empty(); }

  // The header of the batch that next() found, for any magic (see protocol::read_header_any_magic).
  [[nodiscard]] const protocol::RecordBatchHeader& header() const { return header_; }
  [[nodiscard]] uint64_t position() const { return batch_position_; }
  // The whole batch. Requires ScanDepth::whole_batches; valid until next() is called again.
  [[nodiscard]] ByteView bytes() const;
  // The start position of the next batch. All batches before it were complete.
  [[nodiscard]] uint64_t next_position() const { return position_; }
  // Describes the corruption if is_corrupt().
  [[nodiscard]] const std::string& corruption() const { return corruption_; }
  // If is_corrupt(), returns the offending batch if it appears to be in a newer format: it is correctly framed,
  // has a newer magic, and its offset is at least `min_offset`. Otherwise returns null.
  [[nodiscard]] const NewerBatch* newer_batch(Offset min_offset) const {
    return newer_batch_ && newer_batch_->offset >= min_offset ? &*newer_batch_ : nullptr;
  }

 private:
  enum class ScanStep : uint8_t { batch, need_bytes, end, corrupt };
  ScanStep step();
  runtime::task<log_result<bool>> fill_and_step();
  [[nodiscard]] bool is_buffered(uint64_t position, uint64_t size) const {
    return position >= buffer_position_ && position + size <= buffer_position_ + buffer_.size();
  }

  runtime::FilePtr file_;
  uint64_t position_;
  uint64_t end_;
  ScanDepth depth_;
  Bytes buffer_;
  uint64_t buffer_position_ = 0;
  uint64_t needed_bytes_ = 0;
  uint64_t bytes_since_yield_ = 0;
  protocol::RecordBatchHeader header_;
  uint64_t batch_position_ = 0;
  std::string corruption_;
  std::optional<NewerBatch> newer_batch_;
};

}  // namespace moldau::storage

// The loop over a BatchScanner, in a coroutine that returns a log_result. An I/O error is returned from the coroutine,
// so that it can never pass for the end of the log.
#define MOLDAU_FOR_EACH_BATCH(scanner)                          \
  while (true)                                                  \
    if (auto has_batch = co_await (scanner).next(); !has_batch) \
      co_return std::unexpected(std::move(has_batch).error());  \
    else if (!*has_batch)                                       \
      break;                                                    \
    else
