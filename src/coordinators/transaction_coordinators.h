// TransactionCoordinators: this node's transaction coordinators, one for each partition of __transaction_state that it
// leads. Sends WriteTxnMarkers to the leaders of a transaction's partitions.
//
// This class is also the node's TransactionVerifier, routing each verification to a local or remote coordinator.
//
// Owned by the node. Call stop() before destroying this object.
#pragma once

#include <atomic>
#include <functional>
#include <string>

#include "coordinators/coordinator_hosts.h"
#include "coordinators/transaction_verifier.h"
#include "protocol/messages/write_txn_markers_request.h"
#include "protocol/messages/write_txn_markers_response.h"
#include "replicas/component.h"
#include "replicas/peer_connections.h"
#include "security/gate.h"
#include "transactions/coordinator.h"

namespace moldau::coordinators {

class TransactionCoordinators final : public replicas::Component, public TransactionVerifier {
 public:
  using Hosts = CoordinatorHosts<transactions::Coordinator>;
  // Callbacks into the rest of the node. Called on any shard.
  struct Services {
    std::function<runtime::task<result<ProducerId, protocol::ErrorCode>>()> new_producer_id;
    // Writes markers to partitions that this node leads.
    std::function<runtime::task<protocol::WriteTxnMarkersResponse>(protocol::WriteTxnMarkersRequest)> write_markers;
  };

  // `remote_verifier` verifies transactions that other brokers coordinate. Both references must outlive this object.
  TransactionCoordinators(replicas::Replicas& replicas, TransactionVerifier& remote_verifier, Services services);
  ~TransactionCoordinators() override;

  // Finds out when this node last lost power, and saves that for later runs, because a producer may return much later.
  // Call on shard 0 after the registration, before any log is opened.
  [[nodiscard]] runtime::task<void> recall_power_loss();

  runtime::task<void> became_leader(replicas::ReplicaShard& shard, replicas::Partition& partition) override;
  runtime::task<void> resigned(replicas::ReplicaShard& shard, replicas::Partition& partition) override;
  runtime::task<void> stop() override;

  // Submits a request to the coordinator of a transactional id that `access` covers. Fails with NOT_COORDINATOR if the
  // coordinator is not local.
  [[nodiscard]] runtime::task<Hosts::Result> submit(security::Authorized access, std::string transactional_id,
                                                    transactions::Request request);
  // See CoordinatorHosts::list. The caller must filter out unauthorized transactional ids.
  [[nodiscard]] runtime::task<protocol::ErrorCode> list(Hosts::PageHandler on_page);

  [[nodiscard]] runtime::task<protocol::ErrorCode> verify(TransactionPartition txn_partition) override;

  // Visits the committed state of all transactional ids of this shard's coordinators, in slices.
  [[nodiscard]] runtime::task<void> visit_transactions(transactions::Coordinator::Visit visit) const {
    constexpr size_t ids_per_slice = 256;
    return hosts_.visit_in_slices(
        [visit = std::move(visit)](const transactions::Coordinator& coordinator, const std::string& first) {
          return coordinator.for_each(visit, first, ids_per_slice);
        });
  }

  // What the coordinators of one shard have decided.
  struct Decisions {
    std::vector<std::pair<int32_t, LeaderEpoch>> coordinators;  // the partitions whose decisions are known
    std::vector<ProducerId> committing_producers;
  };
  // For the cut of a restore point, on the calling shard. Until release_commits(), or for at most `duration_ms`, later
  // commits get no markers, and the returned ones are not completed. EndTxn is answered as usual.
  [[nodiscard]] Decisions hold_commits(int64_t duration_ms);
  // Returns false if the hold had already ended.
  bool release_commits();

 private:
  using CompletedPartitions = transactions::Partitions;
  struct MarkerWrites {
    runtime::Scope tasks;
    int64_t held_until_us = 0;
    runtime::Signal released;
  };

  runtime::task<void> wait_for_release(const transactions::Markers& markers);
  [[nodiscard]] runtime::task<Hosts::Result> submit_local(int32_t index, transactions::Call call,
                                                          transactions::Request request);
  [[nodiscard]] runtime::task<Hosts::Result> route(std::string transactional_id, transactions::Request request);
  runtime::task<void> write_all_markers(int32_t partition, LeaderEpoch epoch, transactions::Markers markers);
  runtime::task<void> write_markers_to(int32_t leader, protocol::WriteTxnMarkersRequest request,
                                       CompletedPartitions& written);
  runtime::task<result<protocol::WriteTxnMarkersResponse, std::string>> send(int32_t leader,
                                                                             protocol::WriteTxnMarkersRequest request);

  replicas::Replicas& replicas_;
  TransactionVerifier& remote_verifier_;
  Services services_;
  int64_t power_loss_ms_ = INT64_MIN;
  Hosts hosts_;
  replicas::PeerConnections peers_;
  runtime::PerShard<MarkerWrites> marker_writes_;
  std::atomic<bool> is_stopped_{false};
};

}  // namespace moldau::coordinators
