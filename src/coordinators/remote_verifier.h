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

#include "client/connection.h"
#include "coordinators/transaction_verifier.h"
#include "runtime/per_shard.h"

namespace moldau::coordinators {

class RemoteVerifier final : public TransactionVerifier {
 public:
  // Returns the address of a transactional id's coordinator; null if there is none. Called on any shard.
  using CoordinatorLocator = std::function<std::optional<runtime::Address>(std::string_view transactional_id)>;

  RemoteVerifier(runtime::Environment& environment, CoordinatorLocator locate_coordinator,
                 client::ConnectionOptions options = {});
  ~RemoteVerifier() override;

  [[nodiscard]] runtime::task<protocol::ErrorCode> verify(TransactionPartition txn_partition) override;
  // Closes the connections. In-flight and later verifications fail.
  [[nodiscard]] runtime::task<void> stop();

 private:
  class Peer;
  struct Peers {
    std::map<std::string, std::unique_ptr<Peer>> by_address;
    bool is_stopped = false;
  };
  static runtime::task<void> stop_peers(Peers& peers);

  runtime::Environment& environment_;
  CoordinatorLocator locate_coordinator_;
  client::ConnectionOptions options_;
  runtime::PerShard<Peers> peers_;
};

}  // namespace moldau::coordinators
