// RemoteVerifier: a TransactionVerifier that sends AddPartitionsToTxn to transaction coordinators on other brokers
// (KIP-890).
//
// Each shard has its own connections, with one request in flight per broker. Verifications that arrive meanwhile are
// batched into the next request.
//
// Owned by the node. Call stop() before destroying this object.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "coordinators/transaction_verifier.h"
#include "replicas/component.h"
#include "replicas/peer_connections.h"
#include "runtime/per_shard.h"

namespace moldau::coordinators {

class RemoteVerifier final : public replicas::Component, public TransactionVerifier {
 public:
  // Returns a transactional id's coordinator; null if there is none. Called on any shard.
  using CoordinatorLocator = std::function<std::optional<int32_t>(std::string_view transactional_id)>;

  RemoteVerifier(replicas::Peers peers, CoordinatorLocator locate_coordinator);
  ~RemoteVerifier() override;

  [[nodiscard]] runtime::task<protocol::ErrorCode> verify(TransactionPartition txn_partition) override;
  // Closes the connections. In-flight and later verifications fail.
  runtime::task<void> stop() override;

 private:
  class Queue;
  using Queues = std::map<int32_t, std::unique_ptr<Queue>>;  // by broker

  CoordinatorLocator locate_coordinator_;
  runtime::PerShard<Queues> queues_;
  replicas::PeerConnections peers_;
};

}  // namespace moldau::coordinators
