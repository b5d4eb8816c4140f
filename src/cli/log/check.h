// Checks the records of a segment. Works on bytes in memory and opens no files.
//
// The broker's own checks (storage/) verify only batch headers and checksums; check_segment() also decompresses and
// parses every record. Indexes, snapshots and checkpoints are checked only by storage/. An incomplete batch at the end
// of the last segment is reported too, although it is normal after a crash and log recovery truncates it at the next
// startup.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "protocol/batch_error.h"
#include "storage/segment/index_verifier.h"

namespace moldau::cli {

struct Corruption {
  std::string path;
  uint64_t position = 0;  // byte position in the file
  std::string reason;
};

struct SegmentCheckResult {
  int64_t batches = 0;
  int64_t records = 0;
  int64_t end_offset = -1;   // offset after the last batch; -1 if there are no batches
  uint64_t valid_bytes = 0;  // byte position after the last complete batch
};

// Describes why no valid batch starts at the beginning of `bytes`.
[[nodiscard]] std::string describe_framing_error(ByteView bytes, const protocol::BatchError& error);

// Reads every record of a segment and appends any problems to `corruptions`. If `indexes` is not null, also passes each
// batch to it. `base_offset` comes from the file name (-1 if unknown). `previous_end_offset` is the exclusive end
// offset of the previous segment (-1 if there is none).
[[nodiscard]] SegmentCheckResult check_segment(const std::string& path, ByteView bytes, int64_t base_offset,
                                               int64_t previous_end_offset, storage::IndexVerifier* indexes,
                                               std::vector<Corruption>& corruptions);

}  // namespace moldau::cli
