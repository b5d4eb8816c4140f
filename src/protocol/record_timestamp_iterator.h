// Iterates over the offsets and timestamps of the records in a v2 batch, for lookups by timestamp. Skips all other
// data, so memory use is independent of record size.
#pragma once

#include <memory>
#include <optional>

#include "protocol/record_batch.h"

namespace moldau::protocol {

struct OffsetAndTimestamp {
  Offset offset;
  int64_t timestamp_ms = 0;
  friend bool operator==(const OffsetAndTimestamp&, const OffsetAndTimestamp&) = default;
};

class RecordTimestampIterator {
 public:
  // `batch` must have a complete header and outlive this object.
  explicit RecordTimestampIterator(ByteView batch);
  ~RecordTimestampIterator();
  RecordTimestampIterator(const RecordTimestampIterator&) = delete;

  // Returns null after the last record.
  [[nodiscard]] result<std::optional<OffsetAndTimestamp>, BatchError> next();
  [[nodiscard]] const RecordBatchHeader& header() const { return header_; }

 private:
  [[nodiscard]] result<std::optional<OffsetAndTimestamp>, BatchError> next_compressed();

  RecordBatchHeader header_;
  RecordIterator uncompressed_;  // reads uncompressed batches, which need no buffer
  std::unique_ptr<class DecompressedBytes> decompressed_;
  int32_t read_count_ = 0;
};

}  // namespace moldau::protocol
