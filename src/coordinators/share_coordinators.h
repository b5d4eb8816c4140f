// ShareCoordinators: this node's share coordinators (KIP-932), one for each partition of __share_group_state that it
// leads. Also routes requests to share coordinators on other brokers.
//
// Owned by the node. Call stop() before destroying this object.
#pragma once

#include <atomic>
#include <functional>

#include "coordinators/coordinator_hosts.h"
#include "coordinators/share_state/state_coordinator.h"
#include "replicas/component.h"
#include "replicas/peer_connections.h"
#include "security/gate.h"

namespace moldau::coordinators {

// Creates a topic that the coordinators need, unless it exists. Called on any shard.
using CreateTopic = std::function<runtime::task<void>(std::string name)>;

class ShareCoordinators final : public replicas::Component {
 public:
  using Hosts = CoordinatorHosts<share::StateCoordinator>;
  ShareCoordinators(replicas::Replicas& replicas, CreateTopic create_topic);

  runtime::task<void> became_leader(replicas::ReplicaShard& shard, replicas::Partition& partition) override;
  runtime::task<void> resigned(replicas::ReplicaShard& shard, replicas::Partition& partition) override;
  void topics_deleted(replicas::ReplicaShard& shard, std::span<const metadata::TopicPtr> topics) override;
  runtime::task<void> stop() override;

  // For internal callers: sends the request to the share-partition's coordinator, local or remote. Retries on retriable
  // errors for up to share.coordinator.write.timeout.ms.
  [[nodiscard]] runtime::task<share::StateResult> send(share::StateRequest request);
  // Handles a request from another broker. Returns NOT_COORDINATOR if the coordinator is not local.
  [[nodiscard]] runtime::task<share::StateResult> submit_local(security::Authorized access,
                                                               share::StateRequest request);

  // The inter-broker connections. The dead-letter writer shares them, so that stop() fails its requests too.
  [[nodiscard]] replicas::PeerConnections& peers() { return peers_; }
  [[nodiscard]] const CreateTopic& topic_creator() const { return create_topic_; }
  [[nodiscard]] const replicas::Replicas& local_replicas() const { return replicas_; }
  // A partition's high watermark, obtained from its leader; null if the leader is unavailable.
  [[nodiscard]] runtime::task<std::optional<int64_t>> end_offset(std::string topic, int32_t partition);

  // Triggers a local share-partition leader to write its pending dead letters. Set by ShareReaders.
  std::function<runtime::task<void>(share::SharePartitionKey)> wake_reader;

 private:
  [[nodiscard]] runtime::task<share::StateResult> send_once(share::StateRequest request);
  [[nodiscard]] runtime::task<void> wake_leader(share::SharePartitionKey key);

  replicas::Replicas& replicas_;
  CreateTopic create_topic_;
  Hosts hosts_;
  replicas::PeerConnections peers_;
  runtime::PerShard<runtime::Scope> background_;  // prunes the state logs and wakes share-partition leaders
  std::atomic<bool> is_stopped_{false};
};

}  // namespace moldau::coordinators
