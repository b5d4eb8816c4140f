// ShardSessions: the client sessions on one shard, and the memory for their requests.
//
// Owned by the node, one per shard, and used on that shard only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "base/metrics.h"
#include "server/network/client_session.h"

namespace moldau::server {

class ShardSessions {
 public:
  // `reserved_listener` is the inter-broker listener. Requests on that listener have a separate memory budget, which
  // clients cannot exhaust.
  ShardSessions(broker::Broker& broker, broker::ApiShard& shard, const NodeSecurity& security,
                const SessionLimits& limits, size_t request_memory_bytes, std::string reserved_listener);

  // Serves a connection that was accepted on `listener_name`.
  void serve(std::unique_ptr<runtime::Connection> connection, std::string listener_name);

  // Closes the connection that has been idle longest, except those on the reserved listener. False if there is none.
  bool close_longest_idle();

  void close_if(const std::function<bool(const ClientSession&)>& matches, std::string_view reason);

  // Closes all connections and waits for their requests to complete. Later connections are closed immediately.
  [[nodiscard]] runtime::task<void> stop();

 private:
  runtime::task<void> run(std::unique_ptr<ClientSession> session, uint64_t session_id, ListenerSecurityPtr security);

  broker::Broker& broker_;
  broker::ApiShard& shard_;
  const NodeSecurity& security_;
  SessionLimits limits_;
  std::string reserved_listener_;
  MemoryBudget budget_;
  MemoryBudget inter_broker_budget_;
  UnauthenticatedSessions unauthenticated_;
  SessionCounters counters_;
  std::map<uint64_t, ClientSession*> open_;  // keyed by sequence number, in arrival order
  uint64_t next_session_id_ = 0;
  runtime::Scope sessions_;
};

}  // namespace moldau::server
