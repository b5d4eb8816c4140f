#include "replicas/peer_connections.h"

#include <fmt/format.h>

#include "base/log.h"
#include "replicas/directories/directory_set.h"

namespace moldau::replicas {

using runtime::task;

Peers Peers::of(const Replicas& replicas, std::optional<int64_t> request_timeout_ms) {
  const auto address_of = [&replicas](int32_t id) -> std::optional<runtime::Address> {
    // At startup, another shard can have the first metadata, and act on it, before this one.
    const metadata::MetadataImagePtr& image = replicas.shards.of(runtime::Shard::current()).image;
    const metadata::Broker* broker = image == nullptr ? nullptr : image->find_broker(id);
    const metadata::Endpoint* endpoint =
        broker == nullptr ? nullptr : broker->find_endpoint(replicas.config.network.inter_broker_listener_name);
    if (endpoint == nullptr) return std::nullopt;
    return runtime::Address{endpoint->host, endpoint->port};
  };
  return {replicas.environment,
          address_of,
          {.client_id = "__admin_client",  // the only client id that may produce to internal topics
           .connect_timeout_ms = 3'000,
           .request_timeout_ms = request_timeout_ms.value_or(replicas.config.network.request_timeout_ms),
           .max_in_flight = 100,
           .security = replicas.inter_broker_security,
           .is_node = true},
          [&replicas] { return replicas.directories->cluster_id(); },
          [&replicas](int32_t id) { replicas.shards.of(runtime::Shard::current()).failed_peers.insert(id); }};
}

task<client::client_result<std::shared_ptr<client::BrokerConnection>>> Peers::open(runtime::Scope& scope,
                                                                                   int32_t broker) const {
  const std::optional<runtime::Address> address = address_of(broker);
  if (!address)
    co_return fail(
        client::Error{.message = fmt::format("broker {} is not registered with an inter-broker listener", broker)});
  // With stale DNS, a broker's address can lead to another node, or to this one.
  client::ConnectionOptions checked = options;
  if (cluster_id) checked.expected_node = {cluster_id(), broker};
  co_return co_await client::BrokerConnection::open(environment, scope, *address, std::move(checked));
}

PeerConnections::PeerConnections(Peers peers)
    : peers_(std::move(peers)),
      connections_(peers_.environment.shards(), [](const runtime::Shard&) { return std::make_unique<Connections>(); }) {
}

task<result<std::shared_ptr<client::BrokerConnection>, std::string>> PeerConnections::connect(int32_t broker) {
  const std::optional<runtime::Address> address = peers_.address_of(broker);
  if (!address) co_return fail(fmt::format("broker {} has no address", broker));
  Connections& local = connections_.of(runtime::Shard::current());
  // Lock per broker, so that an unreachable broker does not block connections to other brokers.
  const auto lock = co_await local.connecting.lock(broker);
  if (is_stopped_) co_return fail(std::string("the node is shutting down"));
  const auto entry = local.by_address.find(address->to_string());
  if (entry != local.by_address.end() && entry->second.connection->is_open()) co_return entry->second.connection;
  auto opened = co_await peers_.open(local.tasks, broker);
  if (!opened && peers_.on_connect_failure) peers_.on_connect_failure(broker);
  if (!opened) co_return fail(opened.error().message);
  if (is_stopped_) (*opened)->close();
  local.by_address[address->to_string()] = {.connection = *opened, .wrong_peer = {}};
  co_return *opened;
}

void PeerConnections::record_result(int32_t broker, protocol::ErrorCode error) {
  const std::optional<runtime::Address> address = peers_.address_of(broker);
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

}  // namespace moldau::replicas
