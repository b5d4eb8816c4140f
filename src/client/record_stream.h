// RecordStream: copies the records of one v2 batch, each up to a limit. Unlike protocol::RecordIterator, it never holds
// a whole decompressed record, so its memory does not depend on the batch. No I/O; any one thread.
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
  [[nodiscard]] bool has_next() const { return !damage_ && left_records_ > 0; }
  // Why the batch cannot be read on.
  [[nodiscard]] const std::optional<std::string>& damage() const { return damage_; }

  // Reads the next record into the empty `record`, truncated as FetchOptions::field_max_bytes describes. Of a record
  // below `first_offset` it copies no bytes. Returns the record's encoded size. Check damage() afterwards.
  size_t next(FetchedRecord& record, int64_t first_offset, size_t field_max_bytes);

 private:
  void read_headers(FetchedRecord& record, size_t max_bytes);
  // Returns the bytes of the field that it has omitted.
  uint32_t read_field(std::optional<Bytes>& field, size_t max_bytes);
  int64_t read_varlong();
  // Passes `count` bytes of the record, and appends them to `into` unless that is null.
  void read_bytes(size_t count, Bytes* into);
  // Makes `window_` at least so long, unless the data ends first.
  void fill(size_t count);
  void check_end();
  void set_damage(std::string what);

  protocol::RecordBatchHeader header_;
  std::optional<protocol::DecompressedBytes> decompressed_;
  ByteView window_;          // the unread bytes: of the batch, or of those that `decompressed_` has shown
  size_t peeked_bytes_ = 0;  // that it has shown
  size_t left_bytes_ = 0;    // of the current record
  int32_t left_records_ = 0;
  std::optional<std::string> damage_;
};

}  // namespace moldau::client
