// RecordStream: copies the records of one v2 batch, each up to a size limit. Unlike protocol::RecordIterator, it never
// holds a whole decompressed record, so its memory use does not depend on the record sizes. Does no I/O and is not
// thread-safe.
#pragma once

#include <optional>
#include <string>

#include "client/fetched_records.h"
#include "protocol/decompressed_bytes.h"

namespace moldau::client {

class RecordStream {
 public:
  // `batch` must have a complete header, and outlive the stream. The caller checks the CRC.
  // `max_buffer_bytes`: see protocol::open_decompressor.
  explicit RecordStream(ByteView batch, size_t max_buffer_bytes = SIZE_MAX);

  [[nodiscard]] const protocol::RecordBatchHeader& header() const { return header_; }
  [[nodiscard]] bool has_next() const { return !corruption_ && remaining_records_ > 0; }
  // The corruption that stopped decoding, if any.
  [[nodiscard]] const std::optional<std::string>& corruption() const { return corruption_; }

  // Reads the next record into the empty `record`, truncated as FetchOptions::field_max_bytes describes. Copies no
  // bytes for a record below `first_offset`. Returns the record's encoded size. Check corruption() afterward.
  size_t next(FetchedRecord& record, int64_t first_offset, size_t field_max_bytes);

 private:
  void read_headers(FetchedRecord& record, size_t max_bytes);
  // Reads a length-prefixed field, keeping at most `max_bytes`. Returns the number of bytes omitted.
  uint32_t read_field(std::optional<Bytes>& field, size_t max_bytes);
  int64_t read_varlong();
  // Consumes `count` bytes of the record, and appends them to `into` if `into` is not null.
  void read_bytes(size_t count, Bytes* into);
  // Grows `window_` to at least `count` bytes, unless the data ends first.
  void fill(size_t count);
  void check_no_trailing_bytes();
  void set_corruption(std::string reason);

  protocol::RecordBatchHeader header_;
  std::optional<protocol::DecompressedBytes> decompressed_;
  ByteView window_;             // unread bytes of the batch, or of the last peek at `decompressed_`
  size_t peeked_bytes_ = 0;     // size of the last peek at `decompressed_`
  size_t remaining_bytes_ = 0;  // unread bytes in the current record
  int32_t remaining_records_ = 0;
  std::optional<std::string> corruption_;
};

}  // namespace moldau::client
