// Message sets of magic 0 and 1, found in data directories from before Kafka 0.11. Moldau reads them but never writes
// them: compaction converts them to magic 2.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "protocol/record_batch.h"

namespace moldau::protocol {

struct LegacyRecord {
  Offset offset;
  int64_t timestamp_ms = no_timestamp_ms;
  std::optional<ByteView> key;  // points into the batch, or into LegacyBatch::decompressed
  std::optional<ByteView> value;
  uint32_t size_bytes = 0;
};

// One outer message: a single record, or a wrapper around compressed records.
struct LegacyBatch {
  int8_t magic = 0;
  Codec codec = Codec::none;
  TimestampType timestamp_type = TimestampType::none;
  int64_t max_timestamp_ms = no_timestamp_ms;
  Offset last_offset;  // the outer message's offset
  uint32_t crc = 0;
  bool is_crc_valid = false;
  Bytes decompressed;  // data of the inner records
  std::vector<LegacyRecord> records;
  std::optional<BatchError> records_error;  // set if a record could not be parsed, leaving `records` incomplete

  [[nodiscard]] Offset base_offset() const { return records.empty() ? no_offset : records.front().offset; }
};

// Reads a batch framed by BatchCursor. Decompresses at most `max_bytes`.
[[nodiscard]] result<LegacyBatch, BatchError> read_legacy_batch(ByteView batch,
                                                                size_t max_bytes = decompressed_max_bytes);

// Like read_legacy_batch(), but also fails if a record is incomplete, or if the offsets would not be valid in a single
// v2 batch.
[[nodiscard]] result<LegacyBatch, BatchError> read_convertible_batch(ByteView batch, size_t max_bytes);
// Returns the same records as an uncompressed batch of magic 2. Fails like read_convertible_batch().
[[nodiscard]] result<Bytes, BatchError> convert_legacy_batch(ByteView batch, size_t max_bytes);

// Parses the header of a batch of any magic into a v2 header. `prefix` must extend at least up to the timestamp. For
// magic 0 and 1, base_offset is the outer message's offset, which is the offset of the last record. Fields that these
// formats lack (leader epoch, producer fields, record count) keep their defaults.
[[nodiscard]] RecordBatchHeader read_header_any_magic(ByteView prefix);
// Checks the CRC-32 of the outer message for magic 0 and 1, the CRC-32C for magic 2. `batch` must be complete.
[[nodiscard]] bool is_crc_valid_any_magic(ByteView batch);
// Returns the first record's offset. For a compressed batch of an old format, this decompresses up to 64 MiB.
[[nodiscard]] result<Offset, BatchError> first_offset_any_magic(ByteView batch);

}  // namespace moldau::protocol
