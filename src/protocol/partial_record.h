// Partial record parsing for batch validation: reads only the fields that validation checks, and skips the key, value
// and headers. A record in a compressed stream then needs no memory, whatever its size, and uncompressed batches are
// scanned as fast as possible. Kafka's equivalent is PartialDefaultRecord.
#pragma once

#include <cstdint>
#include <optional>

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

// Parses the first record of `rest` and advances `rest` past that record. Returns null if the record is malformed;
// read_record() reports the reason.
[[nodiscard]] std::optional<PartialRecord> read_partial_record(ByteView& rest);

// Parses the next record of a compressed batch, applying the same format checks as read_record. Rejects records larger
// than `max_record_bytes`.
[[nodiscard]] result<PartialRecord, BatchError> read_partial_record(DecompressedBytes& bytes, int32_t max_record_bytes);

}  // namespace moldau::protocol
