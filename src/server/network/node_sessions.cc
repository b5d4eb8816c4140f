#include "server/network/node_sessions.h"

#include <algorithm>

#include "broker/broker.h"
#include "runtime/descriptor_budget.h"

namespace moldau::server {

using runtime::task;

void NodeSessions::start() {
  const metadata::NetworkConfig& network = config_.network;
  const metadata::MoldauConfig& moldau_config = config_.extensions;
  const runtime::MemoryPlan plan = broker_.replicas.environment.memory_plan();
  const size_t connections =
      std::min({static_cast<size_t>(moldau_config.connections_max), plan.max_connections,
                runtime::DescriptorBudget::of(broker_.replicas.environment.descriptor_limit()).connections});
  SessionLimits limits{.max_frame_bytes = static_cast<uint32_t>(network.socket_request_max_bytes),
                       .max_unauthenticated = std::max<size_t>(connections / 4 / broker_.shards.size(), 16),
                       .deadlines = {.idle_ms = network.connections_max_idle_ms,
                                     .receive_timeout_ms = moldau_config.request_receive_timeout_ms}};
  if (plan.max_frame_bytes < limits.max_frame_bytes) {
    limits.max_frame_bytes = static_cast<uint32_t>(plan.max_frame_bytes);
    limits.max_frame_reason = "the maximum allowed by the memory limit (moldau.memory.limit.bytes)";
  }
  const int64_t memory_bytes =
      network.queued_max_request_bytes > 0
          ? network.queued_max_request_bytes
          : moldau_config.request_memory_bytes.value_or(static_cast<int64_t>(plan.frames_bytes));
  const auto memory_per_shard = static_cast<size_t>(memory_bytes) / broker_.shards.size();
  // Request memory can be reserved for inter-broker requests only if brokers have a listener that is separate from the
  // clients' listeners.
  const std::string reserved = network.listeners.size() > 1 ? network.inter_broker_listener_name : std::string();
  for (const auto& shard : broker_.shards)
    shards_.push_back(std::make_unique<ShardSessions>(broker_, *shard, security_, limits, memory_per_shard, reserved));
}

void NodeSessions::serve(std::unique_ptr<runtime::Connection> connection, const std::string& listener_name) {
  local().serve(std::move(connection), listener_name);
}

task<void> NodeSessions::close_listener(std::string listener_name) {
  co_await broker_.replicas.shards.on_all([&](const replicas::ReplicaShard&) {
    local().close_if([&](const ClientSession& session) { return session.listener_name() == listener_name; },
                     "the listener was removed");
  });
}

task<void> NodeSessions::close_waiting_for_disk(int64_t since_us) {
  co_await broker_.replicas.shards.on_all([&](const replicas::ReplicaShard&) {
    local().close_if([&](const ClientSession& session) { return session.uses_logs_since(since_us); },
                     "its request may be waiting for a hung disk");
  });
}

task<void> NodeSessions::evict_one() {
  for (size_t i = 0; i < shards_.size(); ++i) {
    runtime::Shard& shard = broker_.replicas.shards.at(i).shard;
    if (co_await runtime::call_on(shard, [this] { return runtime::ready(local().close_longest_idle()); })) co_return;
  }
}

task<void> NodeSessions::stop() {
  if (shards_.empty()) co_return;
  co_await broker_.replicas.shards.on_all([this](const replicas::ReplicaShard&) { return local().stop(); });
}

}  // namespace moldau::server
