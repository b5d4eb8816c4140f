// Restores one partition: reads its manifests, chooses its history, and writes its tails to a new log.
#pragma once

#include "tiers/bucket/inventory.h"
#include "tiers/restore/log_writer.h"
#include "tiers/restore/positions.h"

namespace moldau::tiers {

struct PartitionRestoreInput {
  runtime::Environment& environment;
  objects::ObjectStore& store;
  LogWriter::Target target;
  LeaderEpoch known_epoch;                // the highest in the metadata snapshot
  int32_t epoch_margin = 0;               // to add to the highest epoch of all
  const RestoredLogs* logs = nullptr;     // for a topic of positions: the logs that they refer to
  std::function<void(uint64_t)> on_read;  // gets the size of each tail that is done
};

struct RestoredPartition {
  RestoredOffsets offsets;
  LeaderEpoch leader_epoch;
  std::vector<RemoteSegmentPtr> segments;  // all complete ones, of any history
  bool has_remote_records = false;
  uint64_t remote_bytes = 0;
  uint64_t local_bytes = 0;
  int64_t max_producer_id = -1;
  int64_t aborted_transactions = 0;
  std::vector<LoweredOffset> lowered_offsets;
  std::vector<Tail> unrestored;  // tails that the new cluster would delete, although their records are not in its log
  std::vector<Tail> misleading;  // damaged tails whose records are in the log; the new cluster would rely on them
  std::vector<std::string> damage;
  std::vector<std::string> notes;
};

// Damage in the store is part of the result. Fails if the store or the disk does, and then leaves no log.
runtime::task<log_result<RestoredPartition>> restore_partition(const PartitionRestoreInput& input,
                                                               StoredPartition stored);

}  // namespace moldau::tiers
