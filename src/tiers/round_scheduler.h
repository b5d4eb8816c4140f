// RoundScheduler: decides when each tiered replica of this broker runs a round: within a second of a roll, a new role,
// a new setting or a new metadata record, and otherwise every remote.log.manager.task.interval.ms.
//
// Owned by TieredStorage and used on shard 0.
#pragma once

#include <array>

#include "tiers/tiered_replica.h"

namespace moldau::tiers {

class RoundScheduler {
 public:
  explicit RoundScheduler(TieringServices& services) : services_(services) {}

  // Starts the rounds that are due. Call every second.
  [[nodiscard]] runtime::task<void> tick();
  // Returns when no round is running. Request Context::stop first.
  [[nodiscard]] runtime::task<void> join() { return rounds_.join(); }
  [[nodiscard]] std::vector<TieringStatus> statuses() const;

 private:
  using Fingerprint = std::array<int64_t, 10>;  // of everything that can give a replica new work
  struct Entry {
    Entry(TieringServices& services, PartitionId partition) : replica(services, partition) {}
    TieredReplica replica;
    Fingerprint fingerprint{};
    bool is_running = false;
    int failures = 0;
    int64_t due_us = 0;
  };

  [[nodiscard]] static std::map<PartitionId, Fingerprint> tiered_partitions(const replicas::ReplicaShard& shard);
  void add_formerly_tiered(std::map<PartitionId, Fingerprint>& partitions);
  runtime::task<void> run_rounds(Entry& entry);

  TieringServices& services_;
  std::map<PartitionId, Entry> entries_;
  runtime::Mutex start_mutex_;
  runtime::Scope rounds_;
};

}  // namespace moldau::tiers
