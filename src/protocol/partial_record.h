// Partial record parsing for batch validation: reads only the fields that validation checks, and skips the key, value
// and headers. A record in a compressed stream then needs no memory, whatever its size, and uncompressed batches are
// scanned as fast as possible. Kafka's equivalent is PartialDefaultRecord.
#pragma once

#include <cstdint>
#include <optional>
#include <type_traits>

#include "base/bytes.h"
#include "base/result.h"
#include "protocol/batch_error.h"
#include "protocol/decompressed_bytes.h"

namespace moldau::protocol {

struct PartialRecord {
  int64_t timestamp_delta = 0;
  int32_t offset_delta = 0;
  bool has_key = false;
};

// Reads the fields of a record from contiguous bytes. Each function returns false if its field is malformed or too
// long.
class RecordScanner {
 public:
  RecordScanner(const std::byte* begin, const std::byte* end) : cursor_(begin), end_(end) {}

  // Reads a zigzag varint of at most 5 bytes for 32 bits, or 10 bytes for 64 bits.
  template <class Integer>
  [[gnu::always_inline]] bool read(Integer& value) {
    using Unsigned = std::make_unsigned_t<Integer>;
    Unsigned raw = 0;
    for (size_t shift = 0; shift < 8 * sizeof(Integer) && cursor_ != end_; shift += 7) {
      const auto byte = std::to_integer<Unsigned>(*cursor_++);
      raw |= (byte & 0x7f) << shift;
      if (byte >= 0x80) continue;
      value = static_cast<Integer>((raw >> 1) ^ (Unsigned{0} - (raw & 1)));
      return true;
    }
    return false;
  }
  [[gnu::always_inline]] bool skip(size_t count) {
    if (count > remaining()) [[unlikely]]
      return false;
    cursor_ += count;
    return true;
  }
  // Skips a length-prefixed field. The length is negative if it is null.
  [[gnu::always_inline]] bool skip_nullable(int32_t& length) {
    return read(length) && (length < 0 || skip(static_cast<size_t>(length)));
  }
  [[nodiscard]] const std::byte* cursor() const { return cursor_; }
  [[nodiscard]] size_t remaining() const { return static_cast<size_t>(end_ - cursor_); }

 private:
  const std::byte* cursor_;
  const std::byte* end_;
};

// Parses the first record of `rest` and advances `rest` past that record. Returns null if the record is malformed;
// read_record() reports the reason. Inline, because a call would cost as much as a small record.
[[nodiscard, gnu::always_inline]] inline std::optional<PartialRecord> read_partial_record(ByteView& rest) {
  RecordScanner records(rest.data(), rest.data() + rest.size());
  int32_t length = 0;
  if (!records.skip_nullable(length) || length < 0) return std::nullopt;
  RecordScanner fields(records.cursor() - length, records.cursor());
  PartialRecord record;
  int32_t key_bytes = 0;
  int32_t header_count = 0;
  if (!fields.skip(1) ||  // attributes
      !fields.read(record.timestamp_delta) || !fields.read(record.offset_delta) || !fields.skip_nullable(key_bytes) ||
      !fields.skip_nullable(length) || !fields.read(header_count) || header_count < 0)
    return std::nullopt;
  record.has_key = key_bytes >= 0;
  for (; header_count > 0; --header_count)
    if (!fields.skip_nullable(key_bytes) || key_bytes < 0 || !fields.skip_nullable(length)) return std::nullopt;
  if (fields.remaining() != 0) return std::nullopt;
  rest = {records.cursor(), records.remaining()};
  return record;
}

// Parses the next record of a compressed batch, applying the same format checks as read_record. Rejects records larger
// than `max_record_bytes`.
[[nodiscard]] result<PartialRecord, BatchError> read_partial_record(DecompressedBytes& bytes, int32_t max_record_bytes);

}  // namespace moldau::protocol
