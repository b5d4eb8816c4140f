#include "server/network/shard_sessions.h"

#include "broker/api_shard.h"

namespace moldau::server {

using runtime::task;

// The memory budget of the inter-broker listener. Inter-broker requests contain no records, so a small budget is
// enough.
static constexpr size_t reserved_memory_bytes = 16 << 20;

static SessionCounters make_counters(MetricRegistry& metrics) {
  return {.opened = &metrics.counter("moldau_connections_opened_total", "Connections opened."),
          .open = &metrics.gauge("moldau_connections", "Open connections."),
          .bytes_in = &metrics.counter("moldau_network_received_bytes_total", "Bytes received from clients."),
          .bytes_out = &metrics.counter("moldau_network_sent_bytes_total", "Bytes sent to clients."),
          .memory_waits =
              &metrics.counter("moldau_request_memory_waits_total", "Large requests that had to wait for memory."),
          .memory_used_bytes =
              &metrics.gauge("moldau_request_memory_bytes", "Memory held by requests that are being read or served.")};
}

ShardSessions::ShardSessions(broker::Broker& broker, broker::ApiShard& shard, const NodeSecurity& security,
                             const SessionLimits& limits, size_t request_memory_bytes, std::string reserved_listener)
    : broker_(broker),
      shard_(shard),
      security_(security),
      limits_(limits),
      reserved_listener_(std::move(reserved_listener)),
      budget_(request_memory_bytes),
      inter_broker_budget_(reserved_memory_bytes),
      counters_(make_counters(shard.replicas.metrics)) {}

void ShardSessions::serve(std::unique_ptr<runtime::Connection> connection, std::string listener_name) {
  ListenerSecurityPtr security = security_.for_listener(listener_name);
  if (sessions_.is_stopping() || security == nullptr) {
    connection->close();
    return;
  }
  MemoryBudget& budget = listener_name == reserved_listener_ ? inter_broker_budget_ : budget_;
  auto session = std::make_unique<ClientSession>(broker_, shard_, std::move(connection), listener_name, *security,
                                                 budget, unauthenticated_, limits_, counters_);
  if (security::SaslSession* const sasl = session->sasl())
    sasl->current_listener = [this, listener_name] {
      const ListenerSecurityPtr current = security_.for_listener(listener_name);
      return current == nullptr ? nullptr : current->sasl;
    };
  const uint64_t session_id = next_session_id_++;
  open_.emplace(session_id, session.get());
  sessions_.spawn(run(std::move(session), session_id, std::move(security)));
}

// Keeps `security` alive for the session, even if its listener is reconfigured or removed.
task<void> ShardSessions::run(std::unique_ptr<ClientSession> session, uint64_t session_id,
                              [[maybe_unused]] ListenerSecurityPtr security) {
  counters_.opened->add();
  counters_.open->add(1);
  co_await session->run();
  counters_.open->add(-1);
  open_.erase(session_id);
}

bool ShardSessions::close_longest_idle() {
  ClientSession* longest_idle = nullptr;
  for (const auto& [session_id, session] : open_) {
    if (session->listener_name() == reserved_listener_ || session->is_closed()) continue;
    if (longest_idle == nullptr || session->last_activity_us() < longest_idle->last_activity_us())
      longest_idle = session;
  }
  if (longest_idle == nullptr) return false;
  longest_idle->close("the node exceeded max.connections");
  return true;
}

void ShardSessions::close_if(const std::function<bool(const ClientSession&)>& matches, std::string_view reason) {
  const auto open = open_;  // copied, because closing a session may remove it
  for (const auto& [session_id, session] : open)
    if (open_.contains(session_id) && matches(*session)) session->close(reason);
}

task<void> ShardSessions::stop() {
  sessions_.request_stop();
  close_if([](const ClientSession&) { return true; }, "the node is stopping");
  co_await sessions_.join();
}

}  // namespace moldau::server
