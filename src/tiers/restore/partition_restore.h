// Restores one replica: continues its log after the remote segments of the point, with the point's extents.
#pragma once

#include "tiers/bucket/inventory.h"
#include "tiers/catalog/remote_log.h"
#include "tiers/restore/log_writer.h"
#include "tiers/restore/positions.h"

namespace moldau::tiers {

struct PartitionRestoreInput {
  runtime::Environment& environment;
  objects::ObjectStore& store;
  BackupReader& reader;
  const PartitionBackup& backup;
  LogWriter::Target target;
  LeaderEpoch leader_epoch;            // of the new cluster
  const RestoredLogs* logs = nullptr;  // for a topic of positions: the logs that they refer to
  // Called for an object that is missing or damaged. If it succeeds, the log gets a gap there.
  std::function<log_result<>(storage::Error)> on_loss;
  std::function<void(uint64_t)> on_read;  // gets the size of each extent that is done
};

// Returns the positions that it has lowered. After a failure, no log is left.
runtime::task<log_result<std::vector<LoweredOffset>>> restore_partition(const PartitionRestoreInput& input);

struct SegmentsOnly {
  PartitionBackup backup;
  std::vector<OffsetRange> gaps;
  int64_t max_producer_id = -1;
};
// For a partition that no restore point has: the newest history among its remote segments, below `epoch_limit`.
runtime::task<log_result<SegmentsOnly>> find_segments_only(objects::ObjectStore& store, const StoredPartition& stored,
                                                           LeaderEpoch epoch_limit);

}  // namespace moldau::tiers
