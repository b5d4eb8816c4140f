// One cleaning round of a log: builds the offset map of the dirty range, then rewrites all segments below the map's end
// offset in groups, swapping in each group.
//
// Runs on the log's shard without blocking it: I/O is awaited, batches are processed off the shard a few blocks at a
// time, and the log's mutex is not held while cleaning. A round can safely be aborted at any point; completed swaps
// remain. Only one round per log may run at a time. Kafka's equivalent is Cleaner.clean. See
// docs/internals/compaction.md.
#pragma once

#include <functional>
#include <memory>

#include "storage/compaction/batch_filter.h"
#include "storage/compaction/offset_map.h"
#include "storage/log/log.h"

namespace moldau::storage {

struct CleaningOptions {
  OffsetMapLimits offset_map;
  uint32_t io_buffer_bytes = 256 * 1024;  // read block size
  uint64_t chunk_bytes = 4U << 20;        // bytes processed per off-shard job
  // Waits until `bytes` more bytes may be read or written. Empty means unthrottled.
  std::function<runtime::task<void>(uint64_t bytes)> throttle;
  // Polled between chunks; returning true aborts the round.
  std::function<bool()> should_stop;
};

struct CleaningRange {
  Offset first_dirty_offset;
  Offset first_uncleanable_offset;  // a segment base offset
  // The log's count when the range was measured. A truncation voids the range: after a restart, a transaction counts as
  // ended even if its marker is uncommitted. Without that marker, its aborted records would supersede older values.
  uint64_t truncation_count = 0;
};

struct CleaningResult {
  bool is_finished = false;  // false if aborted, or if the log changed concurrently
  Offset next_dirty_offset;  // first dirty offset of the next round
  CleaningStats counts;      // from the pass that rewrites the segments
  uint64_t map_bytes_read = 0;
  double map_utilization = 0;
};

// Cleans [first_dirty_offset, first_uncleanable_offset), or as much as fits in the offset map. The log must stay open
// until this completes.
runtime::task<log_result<CleaningResult>> clean_log(Log& log, CleaningRange range, const CleaningOptions& options);

}  // namespace moldau::storage
