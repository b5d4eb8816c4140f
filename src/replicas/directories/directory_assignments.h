// DirectoryAssignments: reports a replica's log directory to the controller if the assignment in the metadata is
// different or missing (KIP-858).
//
// Owned by the node and used only on shard 0. Queued assignments are sent in the background, batched into one
// AssignReplicasToDirs request, and retried if the request fails. Kafka: AssignmentsManager.
#pragma once

#include <unordered_map>

#include "quorum/controller_channel.h"
#include "replicas/component.h"
#include "replicas/replicas.h"

namespace moldau::replicas {

class DirectoryAssignments final : public Component {
 public:
  DirectoryAssignments(Replicas& replicas, quorum::ControllerChannel& controller)
      : replicas_(replicas), controller_(controller) {}

  runtime::task<void> opened(ReplicaShard& shard, Partition& partition,
                             const metadata::Partition& registration) override;

  // Queues a report that the replica's log is in the directory with this id.
  void enqueue(PartitionKey key, Uuid directory);
  // Sends the queued assignments. Returns false if the request failed, in which case they stay queued.
  [[nodiscard]] runtime::task<bool> send();
  [[nodiscard]] bool has_queued() const { return !pending_.empty(); }
  // Stops the background task. send() still works.
  runtime::task<void> stop() override;

 private:
  runtime::task<void> send_until_done();

  Replicas& replicas_;
  quorum::ControllerChannel& controller_;
  std::unordered_map<PartitionKey, Uuid, PartitionKeyHash> pending_;
  runtime::Mutex send_mutex_;
  bool is_running_ = false;
  runtime::Scope background_;
};

}  // namespace moldau::replicas
