#include "tiers/follower_start.h"

#include "protocol/messages/list_offsets_request.h"
#include "protocol/messages/list_offsets_response.h"
#include "protocol/messages/offset_for_leader_epoch_request.h"
#include "protocol/messages/offset_for_leader_epoch_response.h"
#include "tiers/bucket/segment_objects.h"

namespace moldau::tiers {

using protocol::ErrorCode;
using replicas::PeerConnections;
using runtime::task;

namespace {

// The only partition of a response from the leader.
template <class Response>
auto only_partition(const result<Response, std::string>& response)
    -> log_result<std::decay_t<decltype(response->topics[0].partitions[0])>> {
  if (!response) return fail(storage::Error(ErrorCode::network_exception, response.error()));
  if (response->topics.size() != 1 || response->topics[0].partitions.size() != 1)
    return fail(storage::Error(ErrorCode::unknown_server_error, "the leader's response lacks the partition"));
  const auto& partition = response->topics[0].partitions[0];
  if (partition.error_code == ErrorCode::none) return partition;
  return fail(storage::Error(partition.error_code,
                             fmt::format("the leader returned {}", protocol::error_name(partition.error_code))));
}

task<log_result<Offset>> leader_offset(const Context& context, PeerConnections& peers, const FollowerQuery& query,
                                       int64_t timestamp) {
  protocol::ListOffsetsRequest request{.replica_id = context.node_id()};
  request.topics.push_back({.name = query.topic,
                            .partitions = {{.partition_index = query.partition.index,
                                            .current_leader_epoch = query.leader_epoch,
                                            .timestamp = timestamp}}});
  const auto response = co_await peers.send<protocol::ListOffsetsResponse>(query.leader, std::move(request));
  MOLDAU_CO_TRY(const auto partition, only_partition(response));
  co_return Offset(partition.offset);
}

// By Log Matching, it is enough that the leader has the segment's last offset in the same epoch.
task<log_result<bool>> is_in_leader_history(const Context& context, PeerConnections& peers, const FollowerQuery& query,
                                            const RemoteSegment& segment) {
  protocol::OffsetForLeaderEpochRequest request{.replica_id = context.node_id()};
  request.topics.push_back({.topic = query.topic,
                            .partitions = {{.partition = query.partition.index,
                                            .current_leader_epoch = query.leader_epoch,
                                            .leader_epoch = segment.last_epoch().value()}}});
  const auto response = co_await peers.send<protocol::OffsetForLeaderEpochResponse>(query.leader, std::move(request));
  MOLDAU_CO_TRY(const auto end, only_partition(response));
  co_return end.leader_epoch == segment.last_epoch().value() && Offset(end.end_offset) >= segment.end_offset;
}

}  // namespace

task<log_result<storage::RemotePrefix>> find_follower_start(Context& context, MetadataTopic& metadata,
                                                            PeerConnections& peers, FollowerQuery query) {
  MOLDAU_CO_TRY(const Offset log_start, co_await leader_offset(context, peers, query, storage::earliest_timestamp));
  MOLDAU_CO_TRY(Offset start, co_await leader_offset(context, peers, query, storage::earliest_local_timestamp));
  if (query.skips_uploaded) {
    // Apache Kafka answers -1 if everything is uploaded.
    const auto pending = co_await leader_offset(context, peers, query, storage::earliest_pending_upload_timestamp);
    start = std::max(start, pending.value_or(no_offset));
  }
  if (log_start < Offset(0) || start <= log_start)
    co_return fail(storage::Error(ErrorCode::offset_not_available, "the leader's log start offset has changed"));
  for (const bool is_caught_up : {false, true}) {
    if (is_caught_up) MOLDAU_CO_CHECK(co_await metadata.catch_up(query.partition));
    const auto log = metadata.log_of(query.partition);
    if (!log) continue;
    for (const RemoteSegmentPtr& segment : (*log)->ending_from(start)) {
      MOLDAU_CO_TRY(const bool is_usable, co_await is_in_leader_history(context, peers, query, *segment));
      if (!is_usable) continue;
      co_return co_await get_prefix_after(*context.store, *segment, log_start);
    }
  }
  co_return fail(storage::Error(
      ErrorCode::kafka_storage_error,
      fmt::format("no remote segment of the leader's history reaches offset {}; run moldau tiers verify", start)));
}

}  // namespace moldau::tiers
