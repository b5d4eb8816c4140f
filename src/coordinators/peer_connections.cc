#include "coordinators/peer_connections.h"

#include <fmt/format.h>

#include "base/log.h"
#include "coordinators/coordinator_lookup.h"

namespace moldau::coordinators {

using runtime::task;

PeerConnections::PeerConnections(const replicas::Replicas& replicas, client::ConnectionOptions options)
    : replicas_(replicas),
      options_(std::move(options)),
      connections_(replicas.environment.shards(),
                   [](const runtime::Shard&) { return std::make_unique<Connections>(); }) {}

task<result<std::shared_ptr<client::BrokerConnection>, std::string>> PeerConnections::connect(int32_t broker) {
  const std::optional<runtime::Address> address = inter_broker_address(replicas_, broker);
  if (!address) co_return fail(fmt::format("broker {} has no address", broker));
  Connections& local = connections_.of(runtime::Shard::current());
  // Lock per broker, so that an unreachable broker does not block connections to other brokers.
  const auto lock = co_await local.connecting.lock(broker);
  if (is_stopped_) co_return fail(std::string("the node is shutting down"));
  const auto entry = local.by_address.find(address->to_string());
  if (entry != local.by_address.end() && entry->second.connection->is_open()) co_return entry->second.connection;
  auto opened = co_await client::BrokerConnection::open(replicas_.environment, local.tasks, *address, options_);
  if (!opened) co_return fail(opened.error().message);
  if (is_stopped_) (*opened)->close();
  local.by_address[address->to_string()] = {.connection = *opened, .wrong_peer = {}};
  co_return *opened;
}

void PeerConnections::record_result(int32_t broker, protocol::ErrorCode error) {
  const std::optional<runtime::Address> address = inter_broker_address(replicas_, broker);
  if (!address) return;
  auto& peers = connections_.of(runtime::Shard::current()).by_address;
  const auto entry = peers.find(address->to_string());
  if (entry == peers.end() || !entry->second.connection->is_open()) return;
  Peer& peer = entry->second;
  peer.wrong_peer.record(error, runtime::Shard::current().now_ms());
  if (!peer.wrong_peer.should_reconnect()) return;
  log_warning("reconnecting to broker {}: the node at {} keeps responding that it is not the leader or coordinator",
              broker, entry->first);
  peer.connection->close();
}

task<void> PeerConnections::stop() {
  is_stopped_ = true;
  co_await connections_.on_all([](Connections& local) -> task<void> {
    for (const auto& [address, peer] : local.by_address) peer.connection->close();
    co_await local.tasks.join();
  });
}

}  // namespace moldau::coordinators
