// ShardRepairer: repairs one shard's corrupt logs, one at a time, using records from other replicas.
//
// Records are read with an ordinary consumer Fetch, which both leaders and followers serve up to the last stable offset
// (KIP-392). Therefore only committed records are copied, and a leader can repair itself. During a repair, the log is
// reserved in the same way as for a compaction round.
//
// Corruption that cannot be repaired in place is truncated away, once the replica is withdrawn (withdrawals.h) and its
// leader responds. The fetcher then replicates the rest.
//
// Owned by the Repairer, used on its shard.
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
  struct Attempt {
    int64_t not_before_us = 0;
    std::string problem;  // the last error logged
  };

  runtime::task<void> run();
  runtime::task<void> repair(PartitionKey key);
  // Both return an error message, or an empty string on success. The first tries each other replica in turn.
  runtime::task<std::string> repair_from_any(PartitionKey key, std::shared_ptr<Partition> partition);
  runtime::task<std::string> truncate_corruption(PartitionKey key, std::shared_ptr<Partition> partition);
  runtime::task<storage::log_result<>> verify_source(PartitionKey key, PeerReplica source, const storage::Log& log);
  [[nodiscard]] const metadata::Partition* registration(PartitionKey key) const;
  [[nodiscard]] bool may_truncate(PartitionKey key) const;
  [[nodiscard]] std::vector<int32_t> sources(PartitionKey key) const;
  runtime::task<storage::log_result<storage::ReplicaRecords>> fetch(PartitionKey key, PeerReplica source, Offset from);
  void report_repair(const storage::Log& log, int32_t source, const storage::RepairOutcome& outcome);

  ReplicaShard& shard_;
  Cleaner& cleaner_;
  std::unordered_map<PartitionKey, Attempt, PartitionKeyHash> attempts_;  // failed attempts
  bool stopping_ = false;
  runtime::Scope work_;
  struct Counters {
    Counter *repaired, *bytes, *failed;
  } counters_;
};

}  // namespace moldau::replicas
