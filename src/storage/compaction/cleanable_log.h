// CleanableLog: the cleanable range of a log and its cleaning priority, used to select the dirtiest log.
//
// The dirty range starts at the cleaner checkpoint. It ends at the earliest of the active segment, the segment that
// contains the last stable offset, and the first segment younger than min.compaction.lag.ms. Kafka's equivalents are
// LogCleanerManager (cleanableOffsets, calculateCleanableBytes, maxCompactionDelay) and LogToClean.
#pragma once

#include <optional>

#include "storage/compaction/log_cleaning.h"

namespace moldau::storage {

struct CleanableLog {
  CleaningRange range;
  bool is_checkpoint_invalid = false;  // the checkpoint is out of range, so cleaning starts at the log start offset
  uint64_t clean_bytes = 0;            // size of the segments that begin below the dirty range
  uint64_t cleanable_bytes = 0;        // size of the segments in the dirty range
  int64_t compaction_delay_ms = 0;     // time by which max.compaction.lag.ms is exceeded, or 0

  [[nodiscard]] double dirty_ratio() const {
    const uint64_t total = clean_bytes + cleanable_bytes;
    return total == 0 ? 0.0 : static_cast<double>(cleanable_bytes) / static_cast<double>(total);
  }
  // Whether the log needs cleaning. Always false for an empty range.
  [[nodiscard]] bool needs_cleaning(const LogConfig& config) const {
    return cleanable_bytes > 0 && (compaction_delay_ms > 0 || dirty_ratio() > config.min_cleanable_dirty_ratio);
  }
};

// `checkpoint` is the cleaner checkpoint, i.e. the end offset of the last cleaning round; null if the log was never
// cleaned.
runtime::task<log_result<CleanableLog>> measure_cleanable(Log& log, std::optional<Offset> checkpoint, int64_t now_ms);

}  // namespace moldau::storage
