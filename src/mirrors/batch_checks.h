// Decides which of the batches from a mirror's source continue the local log. No I/O.
#pragma once

#include <optional>
#include <string>

#include "protocol/record_batch.h"

namespace moldau::mirrors {

struct LogTail {
  Offset end;
  bool is_empty = false;
  bool is_compacted = false;
  LeaderEpoch last_epoch = no_leader_epoch;
  // Set if the fetch asked for this batch again, to see whether the source still has the same one. Leader epochs show
  // that too, but only if the source keeps their rules.
  std::optional<protocol::RecordBatchHeader> last_batch;
};

struct CheckedBatches {
  ByteView batches;  // the new ones, up to the first fault
  protocol::RecordBatchHeader last;
  Offset first_offset = no_offset;
  bool has_compared = false;  // LogTail::last_batch has been dealt with
  std::string fault;          // empty if there is none
  bool has_diverged = false;  // the fault is no corruption, but another history
};

// `source_end` is the high watermark in the response. Every batch must have a leader epoch below `first_own_epoch`.
[[nodiscard]] CheckedBatches check_batches(ByteView records, const LogTail& tail, Offset source_end,
                                           LeaderEpoch first_own_epoch);

// Whether two batches were once the same. Compaction may have removed records from either.
[[nodiscard]] bool is_same_batch(const protocol::RecordBatchHeader& a, const protocol::RecordBatchHeader& b,
                                 bool is_compacted);

}  // namespace moldau::mirrors
