// Skims records for validation: reads the fields that it checks and skips key, value and headers. A record in a
// compressed stream then needs no memory, whatever its size, and uncompressed batches are scanned as fast as possible.
#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/result.h"
#include "protocol/batch_error.h"
#include "protocol/decompressed_bytes.h"

namespace moldau::protocol {

struct SkimmedRecord {
  int64_t timestamp_delta = 0;
  int32_t offset_delta = 0;
  bool has_key = false;
};

// Advances `rest` past its first record. Returns null if read_record would reject it; call that for the reason.
[[nodiscard]] std::optional<SkimmedRecord> skim_record(ByteView& rest);

// Skips the next record, applying the same format checks as read_record. Rejects records larger than
// `max_record_bytes`.
[[nodiscard]] result<SkimmedRecord, BatchError> skim_record(DecompressedBytes& bytes, int32_t max_record_bytes);

}  // namespace moldau::protocol
