// LogSwap: replaces segments of a Log with a rewritten one, for compaction and repair. See
// docs/internals/compaction.md.
//
// Call on the log's shard.
#pragma once

#include "storage/log/log.h"

namespace moldau::storage {

class LogSwap {
 public:
  // Creates an empty segment whose files have the `.cleaned` suffix. The segment is not yet part of the log.
  static runtime::task<log_result<SegmentPtr>> create_cleaned_segment(Log& log, Offset base_offset);
  // Removes a `.cleaned` segment. Errors are logged.
  static runtime::task<> discard_cleaned_segment(Log& log, SegmentPtr segment);
  // Replaces adjacent segments with a cleaned segment that has the base offset of the first replaced segment.
  // Crash-safe at every step; in-flight reads of replaced segments continue. Returns false, discarding `cleaned`, if
  // the log changed concurrently.
  static runtime::task<log_result<bool>> replace_segments(Log& log, SegmentPtr cleaned,
                                                          std::vector<SegmentPtr> replaced);

 private:
  static runtime::task<log_result<>> replace_segments(Log& log, const Log::LockGuard& lock, SegmentPtr cleaned,
                                                      std::vector<SegmentPtr> replaced);
  static runtime::task<log_result<>> flush_cleaned_segment(Log& log, SegmentPtr cleaned, SegmentPtr last_replaced);
};

}  // namespace moldau::storage
