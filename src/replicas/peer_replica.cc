#include "replicas/peer_replica.h"

#include "protocol/legacy_batch.h"
#include "protocol/messages/fetch_request.h"
#include "protocol/messages/offset_for_leader_epoch_request.h"
#include "protocol/messages/offset_for_leader_epoch_response.h"
#include "replicas/peer_connections.h"

namespace moldau::replicas {

using protocol::ErrorCode;
using runtime::task;
using storage::log_result;

namespace {

constexpr int32_t fetch_bytes = 4 << 20;
constexpr int32_t fetch_wait_ms = 200;
constexpr int64_t request_timeout_ms = 5000;  // short, because closing the log waits for the request

}  // namespace

task<client::client_result<PeerReplica>> PeerReplica::connect(ReplicaShard& shard, runtime::Scope& scope,
                                                              int32_t broker) {
  const Peers peers = Peers::of(shard.replicas, request_timeout_ms);
  MOLDAU_CO_TRY(auto connection, co_await peers.open(scope, broker));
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
