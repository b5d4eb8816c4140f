// Counts the records in a range of a local log. An offset is not a record: transaction markers take offsets, records of
// aborted and open transactions are never or not yet delivered, and compaction leaves gaps.
//
// A segment without any of these needs no I/O. In others the batch headers are read, as far as a budget allows; the
// rest is extrapolated. The count of a closed segment is remembered. Call on the log's shard, and keep the log alive.
#pragma once

#include <atomic>

#include "storage/log/log.h"

namespace moldau::storage {

// The bytes that all counts of one request may read, on any shards.
using CountingBudget = std::atomic<int64_t>;

struct RecordTally {
  int64_t records = 0;
  bool is_estimate = false;
};

// The range must lie between the local start offset and the high watermark. What cannot be read is estimated.
[[nodiscard]] runtime::task<RecordTally> count_records(Log& log, Offset from, Offset to, CountingBudget& budget);

// The first record that count_records() counts, or null. If it gives up, it returns the offset that it has reached and
// the last timestamp that it has seen, or -1.
[[nodiscard]] runtime::task<std::optional<OffsetLookupResult>> find_first_record(Log& log, Offset from, Offset to,
                                                                                 CountingBudget& budget);

}  // namespace moldau::storage
