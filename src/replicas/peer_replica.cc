#include "replicas/peer_replica.h"

#include "base/version.h"
#include "protocol/legacy_batch.h"
#include "protocol/messages/api_versions_request.h"
#include "protocol/messages/fetch_request.h"
#include "protocol/messages/offset_for_leader_epoch_request.h"
#include "protocol/messages/offset_for_leader_epoch_response.h"
#include "protocol/node_identity.h"
#include "replicas/directories/directory_set.h"
#include "replicas/peer_connections.h"

namespace moldau::replicas {

using protocol::ErrorCode;
using runtime::task;
using storage::log_result;

namespace {

constexpr int32_t fetch_bytes = 4 << 20;
constexpr int32_t fetch_wait_ms = 200;
constexpr int64_t request_timeout_ms = 5000;  // short, because closing the log waits for the request

// With stale DNS, a broker's address can lead to another node, or to this one. A log that was compared with the wrong
// replica would count as complete. Kafka before 4.4 cannot be asked (KIP-1242).
task<client::client_result<>> check_identity(client::BrokerConnection& connection, std::string cluster_id,
                                             int32_t broker) {
  constexpr protocol::VersionRange versions_with_node_id{5, INT16_MAX};
  if (!connection.choose_version(protocol::ApiKey::api_versions, versions_with_node_id))
    co_return client::client_result<>{};
  protocol::ApiVersionsRequest request;
  request.client_software_name = protocol::node_software_name;
  request.client_software_version = program_version;
  request.cluster_id = std::move(cluster_id);
  request.node_id = broker;
  MOLDAU_CO_TRY(const auto response, co_await connection.call<protocol::ApiVersionsResponse>(std::move(request)));
  if (response.message.error_code == ErrorCode::none) co_return client::client_result<>{};
  co_return fail(client::Error{.message = fmt::format("{} leads to another node", connection.address())});
}

}  // namespace

task<client::client_result<PeerReplica>> PeerReplica::connect(ReplicaShard& shard, runtime::Scope& scope,
                                                              int32_t broker) {
  const Peers peers = Peers::of(shard.replicas, request_timeout_ms);
  MOLDAU_CO_TRY(auto connection, co_await peers.open(scope, broker));
  auto identity = co_await check_identity(*connection, shard.replicas.directories->cluster_id(), broker);
  if (!identity) {
    connection->close();
    co_return fail(std::move(identity).error());
  }
  co_return PeerReplica(shard, std::move(connection));
}

task<log_result<PeerReplica::FetchResult>> PeerReplica::fetch(const Partition& partition, FetchOptions options) const {
  protocol::FetchRequest request;
  request.replica_id = options.as_replica ? shard_->replicas.config.node_id.value() : debugging_consumer_id;
  request.replica_state.replica_id = request.replica_id;
  if (options.as_replica) request.replica_state.replica_epoch = shard_->replicas.broker_epoch;
  request.max_wait_ms = options.as_replica ? 0 : fetch_wait_ms;
  request.min_bytes = 1;
  request.max_bytes = fetch_bytes;
  request.isolation_level = options.as_replica ? 0 : 1;
  auto& topic = request.topics.emplace_back();
  topic.topic = partition.topic();
  topic.topic_id = partition.topic_id();
  auto& partition_request = topic.partitions.emplace_back();
  partition_request.partition = partition.index();
  partition_request.current_leader_epoch = partition.leader_epoch();
  partition_request.fetch_offset = options.from.value();
  partition_request.last_fetched_epoch = options.last_epoch.value();
  partition_request.partition_max_bytes = fetch_bytes;
  auto call_result = co_await connection_->call<protocol::FetchResponse>(std::move(request), fetch_wait_ms);
  if (!call_result) co_return fail(storage::Error(ErrorCode::network_exception, call_result.error().message));
  const protocol::FetchResponse& response = call_result->message;
  ErrorCode error = response.error_code;
  if (error == ErrorCode::none && (response.responses.empty() || response.responses.front().partitions.empty()))
    error = ErrorCode::unknown_server_error;
  if (error == ErrorCode::none) error = response.responses.front().partitions.front().error_code;
  if (error != ErrorCode::none)
    co_return fail(storage::Error(
        error, fmt::format("the broker returned \"{}\" for offset {}", protocol::error_message(error), options.from)));
  co_return FetchResult(std::move(*call_result));
}

task<std::optional<EpochEnd>> PeerReplica::end_offset_for_epoch(std::string topic, const metadata::Partition& partition,
                                                                LeaderEpoch epoch) const {
  protocol::OffsetForLeaderEpochRequest request;
  request.topics.push_back({.topic = std::move(topic),
                            .partitions = {{.partition = partition.index,
                                            .current_leader_epoch = partition.leader_epoch,
                                            .leader_epoch = epoch.value()}}});
  const auto response = co_await connection_->call<protocol::OffsetForLeaderEpochResponse>(std::move(request));
  if (!response || response->message.topics.empty() || response->message.topics[0].partitions.empty())
    co_return std::nullopt;
  const auto& end = response->message.topics[0].partitions[0];
  if (end.error_code != ErrorCode::none) co_return std::nullopt;
  co_return EpochEnd{LeaderEpoch(end.leader_epoch), Offset(end.end_offset)};
}

bool has_offset_gaps(ByteView records, Offset from) {
  protocol::BatchCursor cursor(records);
  for (auto batch = cursor.next(); batch && *batch; batch = cursor.next()) {
    const protocol::RecordBatchHeader header = protocol::read_header_any_magic((*batch)->bytes);
    if (header.magic < 2 || header.base_offset != from || header.count != header.last_offset_delta + 1) return true;
    from = header.next_offset();
  }
  return false;
}

}  // namespace moldau::replicas
