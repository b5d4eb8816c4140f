// Validates the records of a batch, and optionally copies them into a new batch with another codec. Either way, the
// batch is decoded only once. Used only by batch_validation.cc.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "protocol/batch_builder.h"
#include "protocol/batch_validation.h"

namespace moldau::protocol {

// The results of checking all records.
struct RecordCheckSummary {
  int64_t max_timestamp_ms = no_timestamp_ms;
  bool has_consecutive_offsets = true;  // whether the offset deltas are 0, 1, 2, ...
  bool has_timestamp_error = false;
  size_t error_count = 0;
  std::vector<RecordError> errors;  // capped, to bound the response to a malicious batch
};

// Checks each record without storing it. Fails if a record is malformed, and with `too_large` if a compressed batch
// decompresses to more than `decompressed_limit_bytes`.
[[nodiscard]] result<RecordCheckSummary, BatchError> check_records(ByteView batch, Codec codec,
                                                                   const ValidationSettings& settings, int64_t now_ms,
                                                                   size_t decompressed_limit_bytes);

// Like check_records, but also copies the records to `builder`. Copying stops once a record is rejected or `builder`
// exceeds `max_copied_bytes`.
[[nodiscard]] result<RecordCheckSummary, BatchError> check_and_copy_records(
    ByteView batch, const ValidationSettings& settings, int64_t now_ms, size_t decompressed_limit_bytes,
    size_t max_copied_bytes, BatchBuilder& builder);

}  // namespace moldau::protocol
