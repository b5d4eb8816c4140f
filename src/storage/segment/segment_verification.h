// Full verification of a segment: reads every byte, verifies every batch, and validates the indexes against the
// batches.
//
// After a corrupt batch, the scan resumes at the next intact batch. The scan first tries the end position given by the
// corrupt batch's header, and resumes there if a batch with the expected offset starts at that position. Otherwise it
// searches for the first batch that has plausible offsets and a valid CRC, and is followed by another batch.
// Verification writes nothing. It runs on the log's shard, and verifies one block at a time off the shard.
#pragma once

#include <functional>

#include "base/leader_epochs.h"
#include "runtime/environment.h"
#include "storage/seal.h"
#include "storage/segment/segment.h"

namespace moldau::storage {

struct SegmentVerificationOptions {
  uint32_t block_bytes = 512 * 1024;
  bool drops_page_cache = false;          // do not keep the data in the page cache
  bool is_low_priority = false;           // verify on the low-priority threads
  bool indexes_are_preallocated = false;  // indexes may be zero-padded, as in the active segment after a crash
  LeaderEpochs epochs;                    // the log's leader epoch history
  // Waits until `bytes` more bytes may be read. If unset, reads are not throttled.
  std::function<runtime::task<void>(uint64_t bytes)> throttle;
  // Called between blocks. Returning true cancels the verification.
  std::function<bool()> should_stop;
};

struct SegmentVerificationResult {
  bool is_finished = false;  // false if canceled, in which case the other fields are invalid
  uint32_t size_bytes = 0;   // segment size when verification started
  uint64_t bytes_read = 0;
  std::vector<CorruptRange> corrupt_ranges;
  Offset end_offset;     // the offset after the last intact batch
  SegmentLayout layout;  // the observed layout; invalid if there is corruption
  std::string offset_index_error;
  std::string time_index_error;
  std::string transaction_index_error;
};

// `limit` is an exclusive upper bound on the segment's offsets. The indexes of an active segment are not validated.
runtime::task<log_result<SegmentVerificationResult>> verify_full_segment(runtime::Environment& environment,
                                                                         SegmentPtr segment, Offset limit,
                                                                         bool is_active,
                                                                         const SegmentVerificationOptions& options);

}  // namespace moldau::storage
