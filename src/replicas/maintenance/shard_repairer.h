// ShardRepairer: repairs one shard's corrupt logs, one at a time, using records from other replicas.
//
// Records are read with an ordinary consumer Fetch, which both leaders and followers serve up to the last stable offset
// (KIP-392). Therefore only committed records are copied, and a leader can be repaired from a follower. During a
// repair, the log is reserved with ShardCleaner::reserve(), so that compaction cannot run concurrently.
//
// If corruption cannot be repaired in place, the log is truncated, but only after the replica has been withdrawn (taken
// offline; see withdrawals.h) and the leader has shown that it can serve the records, and while no other
// replica of the partition is being replicated again. The replica fetcher then
// replicates the truncated records again.
//
// Owned by the Repairer and used only on the shard that it serves.
#pragma once

#include <string>
#include <unordered_map>

#include "replicas/peer_replica.h"
#include "replicas/replica_shard.h"
#include "runtime/scope.h"
#include "storage/log/log_repair.h"

namespace moldau::replicas {

class Cleaner;

class ShardRepairer {
 public:
  ShardRepairer(ReplicaShard& shard, Cleaner& cleaner);

  void start() { work_.spawn(run()); }
  runtime::task<void> stop();

 private:
  struct RetryState {
    int64_t not_before_us = 0;
    std::string last_error;  // the last error logged
  };

  runtime::task<void> run();
  runtime::task<void> repair(PartitionKey key);
  // These two methods return an error message, or an empty string on success. repair_from_any_replica() tries each
  // other replica in turn.
  runtime::task<std::string> repair_from_any_replica(PartitionKey key, std::shared_ptr<Partition> partition);
  runtime::task<std::string> truncate_corruption(PartitionKey key, std::shared_ptr<Partition> partition);
  struct SourceCheck {
    Offset verified_end = no_offset;  // the end of the records that the source has served, within the local log
    bool has_same_gaps = false;       // the log is only suspected, and the source has no record in its gaps either
  };
  runtime::task<storage::log_result<SourceCheck>> verify_source(PartitionKey key, PeerReplica source,
                                                                storage::Log& log);
  // Returns the reason to let another withdrawn replica go first, or an empty string.
  runtime::task<std::string> find_earlier_repair(PartitionKey key, Offset verified_end);
  [[nodiscard]] const metadata::Partition* registration(PartitionKey key) const;
  [[nodiscard]] bool may_truncate(PartitionKey key) const;
  [[nodiscard]] std::vector<int32_t> source_brokers(PartitionKey key) const;
  runtime::task<storage::log_result<storage::ReplicaRecords>> fetch(PartitionKey key, PeerReplica source, Offset from);
  void report_repair(const storage::Log& log, int32_t source, const storage::SegmentRepair& repair);

  ReplicaShard& shard_;
  Cleaner& cleaner_;
  std::unordered_map<PartitionKey, RetryState, PartitionKeyHash> retry_states_;  // partitions with an unfinished repair
  runtime::Scope work_;
  struct Counters {
    Counter *repaired, *bytes, *failed;
  } counters_;
};

}  // namespace moldau::replicas
