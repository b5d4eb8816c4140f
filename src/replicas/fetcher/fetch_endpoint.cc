#include "replicas/fetcher/fetch_endpoint.h"

#include "base/log.h"
#include "replicas/peer_connections.h"

namespace moldau::replicas {
namespace {

// The connect timeout is short because a leader that was down when the connection attempt started may already be back,
// and its acks=all producers are then waiting for this follower.
constexpr int64_t leader_connect_timeout_ms = 2000;

class LeaderEndpoint final : public FetchEndpoint {
 public:
  LeaderEndpoint(ReplicaShard& shard, int32_t leader) : shard_(shard), leader_(leader) {}

  runtime::task<client::client_result<std::shared_ptr<client::BrokerConnection>>> connect(
      runtime::Scope& scope) override {
    const metadata::NodeConfig& config = shard_.replicas.config;
    Peers peers = Peers::of(shard_.replicas, config.replication.socket_timeout_ms);
    peers.options.client_id = fmt::format("broker-{}-fetcher-{}", config.node_id, shard_.shard.index());  // as in Kafka
    peers.options.connect_timeout_ms = leader_connect_timeout_ms;
    co_return co_await peers.open(scope, leader_);
  }

  // This shard may have no metadata image yet, because another shard can start following the leader first.
  [[nodiscard]] std::optional<int64_t> broker_epoch() const override {
    const metadata::Broker* broker = shard_.image == nullptr ? nullptr : shard_.image->find_broker(leader_);
    return broker == nullptr ? std::nullopt : std::optional(broker->epoch);
  }

  [[nodiscard]] protocol::FetchRequest empty_request() const override {
    protocol::FetchRequest request;
    request.replica_id = shard_.replicas.config.node_id.value();
    request.replica_state.replica_id = request.replica_id;
    request.replica_state.replica_epoch = shard_.replicas.broker_epoch;
    return request;
  }

  [[nodiscard]] Limits limits() const override {
    const metadata::ReplicationConfig& config = shard_.replicas.config.replication;
    return {config.fetch_min_bytes, config.fetch_response_max_bytes, config.fetch_max_bytes};
  }

  void on_error(const client::Error& error, bool is_repeated, size_t partition_count) override {
    if (!is_repeated && partition_count > 0)
      log_warning("cannot replicate {} partitions from broker {}; retrying: {}", partition_count, leader_,
                  error.message);
  }

 private:
  ReplicaShard& shard_;
  int32_t leader_;
};

}  // namespace

std::unique_ptr<FetchEndpoint> make_leader_endpoint(ReplicaShard& shard, int32_t leader) {
  return std::make_unique<LeaderEndpoint>(shard, leader);
}

}  // namespace moldau::replicas
