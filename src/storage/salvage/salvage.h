// Offline repair of a corrupt partition: salvages it (copies its intact batches to a new directory), or rebuilds its
// indexes.
//
// Works on both Apache Kafka and Moldau directories. Runs as a task on any shard; the caller must ensure that the
// directory is not in use (see lock_parent_log_dir). Segments are read in full and verified as by the scrubber
// (segment_verification.h).
#pragma once

#include <functional>

#include "runtime/environment.h"
#include "storage/log/log_types.h"
#include "storage/salvage/lost_markers.h"

namespace moldau::storage {

using LogDirLock = std::unique_ptr<runtime::FileLock>;
// Locks a log directory, so that no node can use it. Returns null if there is no lock file. Fails with
// kafka_storage_error if another process holds the lock.
runtime::task<log_result<LogDirLock>> lock_log_dir(runtime::FileSystem& files, std::string log_dir);
// Likewise for the one that contains the partition directory. Fails with policy_violation if it has a journal to
// replay.
runtime::task<log_result<LogDirLock>> lock_parent_log_dir(runtime::FileSystem& files, std::string partition);

// Called periodically with the current file and the number of bytes read so far.
using SalvageProgress = std::function<void(const std::string& file, uint64_t bytes)>;

struct SalvageResult {
  uint64_t segments = 0;
  uint64_t bytes_copied = 0;
  Offset first_offset = no_offset;  // first offset copied, or no_offset if none
  Offset end_offset = no_offset;
  std::vector<QuarantinedRange> skipped_ranges;
  std::vector<TransactionRun> transactions;  // those with a lost marker or an uncertain outcome
};

// Copies every intact batch from the partition directory `from` to the new directory `to`, which must not exist. Also
// writes replacements for lost transaction markers, fresh indexes, the leader epoch checkpoint and the topic id. Does
// not modify `from`.
runtime::task<log_result<SalvageResult>> salvage_partition(runtime::Environment& environment, std::string from,
                                                           std::string to, SalvageProgress progress);

struct RepairedIndex {
  std::string file;
  std::string error;  // why the index was rebuilt
};

struct IndexRepairResult {
  uint64_t segments = 0;
  std::vector<RepairedIndex> repaired;
  std::vector<QuarantinedRange> corrupt_ranges;  // corrupt ranges skipped while indexing
  std::vector<TransactionRun> transactions;      // those with a lost marker or an uncertain outcome
};

// Validates the indexes in `directory` against their segments and rebuilds invalid ones. Does not modify `.log` files.
runtime::task<log_result<IndexRepairResult>> repair_indexes(runtime::Environment& environment, std::string directory,
                                                            SalvageProgress progress);

}  // namespace moldau::storage
