// Examination of a segment: reads every byte, checks every batch, and compares the indexes with them.
//
// After damage it goes on at the next sound batch: where the damaged one says that it ends, if a batch with the right
// offset begins there; otherwise at the first batch whose offsets fit, whose checksum is right and which another batch
// follows. Nothing is written. Runs on the log's shard, the work on bytes off it, a block at a time.
#pragma once

#include <functional>

#include "base/leader_epochs.h"
#include "runtime/environment.h"
#include "storage/seal.h"
#include "storage/segment.h"

namespace moldau::storage {

struct ExaminationTerms {
  uint32_t block_bytes = 512 * 1024;
  bool leaves_cache = false;       // does not keep in the page cache what it reads
  bool indexes_have_room = false;  // of a segment that was active when its process died: zeros behind their entries
  LeaderEpochs epochs;             // of the log
  // Waits until so many bytes more may be read; none: no limit.
  std::function<runtime::task<void>(uint64_t bytes)> throttle;
  // Asked between blocks; true ends the examination.
  std::function<bool()> should_stop;
};

struct Examination {
  bool is_finished = false;  // else it was stopped, and the rest says nothing
  uint32_t size_bytes = 0;   // of the segment when it began
  uint64_t bytes_read = 0;
  std::vector<DamagedRange> damage;
  Offset end_offset;     // behind the last sound batch
  SegmentLayout layout;  // as it was found; means nothing if there is damage
  std::string offset_index_fault;
  std::string time_index_fault;
  std::string transaction_index_fault;
};

// `limit`: no record of the segment is at or above. An active segment's indexes are not looked at.
runtime::task<log_result<Examination>> examine_segment(runtime::Environment& environment, SegmentPtr segment,
                                                       Offset limit, bool is_active, const ExaminationTerms& terms);

}  // namespace moldau::storage
