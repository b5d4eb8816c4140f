// AlterPartitionManager: sends the ISR changes proposed by this broker's leader replicas to the controller in
// AlterPartition requests (KIP-497), and routes each result back to its partition.
//
// Owned by the node and used only on shard 0. At most one request is in flight, because the controller must receive a
// partition's proposals in order; new proposals are batched into the next request. Kafka has a class of the same name.
#pragma once

#include <unordered_map>

#include "quorum/controller_channel.h"
#include "replicas/replicas.h"
#include "replicas/replication/leader_replica.h"
#include "runtime/periodic_work.h"

namespace moldau::replicas {

class AlterPartitionManager {
 public:
  AlterPartitionManager(Replicas& replicas, quorum::ControllerChannel& controller);
  ~AlterPartitionManager();

  // Starts the periodic check for lagging followers (replica.lag.time.max.ms).
  [[nodiscard]] runtime::task<void> start();
  // Stops the periodic check and waits for the request in flight. Later proposals are dropped.
  [[nodiscard]] runtime::task<void> stop();

 private:
  struct PendingProposal {
    ReplicaShard* owner = nullptr;
    replication::IsrProposal proposal;
  };
  using Proposals = std::unordered_map<PartitionKey, PendingProposal, PartitionKeyHash>;

  void propose(ReplicaShard& owner, PartitionKey key, replication::IsrProposal proposal, bool is_asleep);
  runtime::task<void> send_all();
  [[nodiscard]] runtime::task<bool> send(const Proposals& proposals);
  static void deliver_result(const PartitionKey& key, const PendingProposal& pending,
                             const protocol::AlterPartitionResponse::PartitionData& partition_response);

  Replicas& replicas_;
  quorum::ControllerChannel& controller_;
  Proposals unsent_;
  Proposals unsent_asleep_;  // these fill up the requests, a few hundred at a time
  bool is_sending_ = false;
  runtime::Scope background_;
  runtime::PerShard<runtime::PeriodicWork> isr_checks_;
};

}  // namespace moldau::replicas
