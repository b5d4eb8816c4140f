// Repairs a corrupt log with records from another replica.
//
// A corrupt segment is rewritten to a new file: intact batches are copied locally, and corrupt batches are fetched from
// the other replica. The new segment is then swapped in like compaction output. No intact byte is overwritten, and a
// crash leaves either the old or the new segment.
//
// Replicas are compacted independently. If one replica has dropped a tombstone while the other still has the old value,
// mixing their records could resurrect a deleted key. For a compacted log, everything below the active segment is
// therefore fetched from the other replica into a single segment.
//
// Runs on the log's shard. The log must not be compacted concurrently. See docs/internals/scrubbing.md.
#pragma once

#include <functional>

#include "storage/log/log.h"

namespace moldau::storage {

// Records fetched from another replica, starting at a given offset.
struct ReplicaRecords {
  Bytes batches;  // The first batch contains or follows the requested offset. The last batch may be partial.
  std::vector<AbortedRange> aborted;  // aborted transactions in `batches`
  Offset end;                         // exclusive fetch limit; later records may be uncommitted
};

// One rewritten segment that has been swapped in.
struct SegmentRepair {
  std::vector<CorruptRange> ranges;    // the corruption in the segments that it replaced
  uint64_t bytes_copied = 0;           // bytes fetched from the other replica
  bool replaced_all_segments = false;  // all closed segments were replaced, as for compacted logs
};

struct RepairOptions {
  std::function<runtime::task<log_result<ReplicaRecords>>(Offset from)> read;
  std::function<bool()> should_stop;
  std::function<void(const SegmentRepair&)> on_repaired;  // called after each swap, because a later one may fail
};

// Repairs the corrupt ranges listed by LogIntegrity::quarantined_ranges(). A range may remain if the log changed
// concurrently or the repair was stopped. After an error, the log is either unchanged or partially repaired.
runtime::task<log_result<>> repair_log(Log& log, const RepairOptions& options);

}  // namespace moldau::storage
