// Lightweight record parsing for compaction: extracts the fields that determine whether a record is retained, and
// locates the bytes to copy for a retained record.
//
// In a rewritten batch, only a record's timestamp delta changes, so the rest is copied verbatim. These are pure
// functions over uncompressed bytes. Keys and values are bounds-checked against their record; headers are copied
// without parsing.
#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/result.h"
#include "protocol/batch_error.h"

namespace moldau::storage {

struct RawRecord {
  int64_t timestamp_delta = 0;
  int32_t offset_delta = 0;
  std::optional<ByteView> key;
  bool has_value = false;
  ByteView encoded;          // the whole record, including the length prefix
  ByteView after_timestamp;  // from the offset delta to the end of the record
};

// Parses and consumes the first record of `rest`.
[[nodiscard]] result<RawRecord, protocol::BatchError> parse_raw_record(ByteView& rest);
// Appends the record with a new timestamp delta.
void append_raw_record(Bytes& output, const RawRecord& record, int64_t timestamp_delta);

}  // namespace moldau::storage
