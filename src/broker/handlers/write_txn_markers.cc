// WriteTxnMarkers (KIP-98): writes commit or abort markers to partitions that this node leads. Sent by the transaction
// coordinator, and by `kafka-transactions abort` for a hanging transaction.
#include <algorithm>
#include <iterator>
#include <map>

#include "broker/api_handlers.h"
#include "broker/broker.h"
#include "broker/partition_requests.h"
#include "broker/reply.h"
#include "broker/write_markers.h"
#include "protocol/topic_name.h"
#include "protocol/transaction_marker.h"
#include "replicas/directories/unless_hung.h"

namespace moldau::broker {

using protocol::ErrorCode;
using protocol::TransactionMarker;
using replicas::Partition;
using runtime::task;
using security::Operation;

namespace {

// Maps an error to one of the codes that Apache Kafka's transaction coordinator handles. Any other code permanently
// stops that coordinator's marker sender, except UNSUPPORTED_VERSION, which the coordinator treats as success, leaving
// a hanging transaction.
ErrorCode to_marker_error(ErrorCode error) {
  switch (error) {
    case ErrorCode::none:
    case ErrorCode::unknown_topic_or_partition:
    case ErrorCode::not_leader_or_follower:
    case ErrorCode::request_timed_out:
    case ErrorCode::not_enough_replicas:
    case ErrorCode::not_enough_replicas_after_append:
    case ErrorCode::kafka_storage_error:
    case ErrorCode::invalid_producer_epoch:
    case ErrorCode::transaction_coordinator_fenced:
      return error;
    case ErrorCode::coordinator_load_in_progress:
    case ErrorCode::coordinator_not_available:
    case ErrorCode::not_coordinator:
      return ErrorCode::not_leader_or_follower;
    default:
      return ErrorCode::kafka_storage_error;  // retriable
  }
}

task<ErrorCode> write_marker(Partition& partition, TransactionMarker marker, int64_t deadline_us) {
  const auto keep_alive = partition.shared_from_this();
  const LeaderEpoch epoch(partition.leader_epoch());
  // A transaction may have added a mirror partition, but cannot have written to it.
  if (partition.is_mirrored()) co_return ErrorCode::none;
  if (partition.is_under_min_isr()) co_return ErrorCode::not_enough_replicas;
  Bytes batch = protocol::marker_batch(marker, partition.log().environment().wall_clock_ms());
  const auto end =
      co_await partition.append_internal(batch, epoch, {.transaction_version = marker.transaction_version});
  if (!end) co_return end.error();
  co_return co_await partition.wait_committed(*end, epoch, deadline_us);
}

struct MarkerCall {
  static constexpr bool is_concurrent = true;

  security::Authorized access;
  replicas::PartitionKey key;
  TransactionMarker marker;
  int64_t deadline_us = 0;
  Broker* broker = nullptr;
  ErrorCode* result = nullptr;

  [[nodiscard]] task<void> run(Partition& partition) const { return write(*this, partition); }
  void reject(ErrorCode error) const { *result = to_marker_error(error); }

 private:
  // In __consumer_offsets, the group coordinator writes the marker, because it must also commit or abort the
  // transaction's pending offset commits.
  static task<void> write(const MarkerCall& call, Partition& partition) {
    task<ErrorCode> writing = partition.topic() == protocol::offsets_topic
                                  ? call.broker->groups.end_transaction(partition.index(), call.marker)
                                  : write_marker(partition, call.marker, call.deadline_us);
    // The coordinator must be able to repeat the marker at the next leader.
    replicas::ReplicaShard& shard = call.broker->replicas.shards.of(runtime::Shard::current());
    const auto error = co_await replicas::unless_hung(shard.held_up_work, partition.log().health(), std::move(writing));
    *call.result = to_marker_error(error.value_or(ErrorCode::kafka_storage_error));
  }
};

TransactionMarker marker_of(const protocol::WriteTxnMarkersRequest::WritableTxnMarker& requested) {
  return {.producer_id = ProducerId(requested.producer_id),
          .producer_epoch = ProducerEpoch(requested.producer_epoch),
          .is_commit = requested.transaction_result,
          .coordinator_epoch = requested.coordinator_epoch,
          .transaction_version = requested.transaction_version};
}

}  // namespace

// Whether some __transaction_state partition has reached this coordinator epoch. A marker with a higher epoch would
// fence the real coordinator and leave its transactions hanging. If this node's metadata is merely stale, the
// coordinator retries the rejected marker.
static bool is_known_coordinator_epoch(const metadata::MetadataImage& image, int32_t coordinator_epoch) {
  const metadata::Topic* topic = image.find_topic(protocol::transaction_state_topic);
  return topic == nullptr || std::ranges::any_of(topic->partitions, [=](const metadata::Partition& partition) {
           return partition.leader_epoch >= coordinator_epoch;
         });
}

task<protocol::WriteTxnMarkersResponse> write_markers(Broker& broker, security::Authorized access,
                                                      protocol::WriteTxnMarkersRequest request) {
  const runtime::Shard& shard = runtime::Shard::current();
  const metadata::MetadataImagePtr image = broker.replicas.shards.of(shard).image;
  const int64_t deadline_us = shard.now_us() + int64_t{broker.config.network.request_timeout_ms} * 1000;
  protocol::WriteTxnMarkersResponse response;
  response.markers.resize(request.markers.size());
  std::vector<MarkerCall> calls;
  for (size_t i = 0; i < request.markers.size(); ++i) {
    auto& requested = request.markers[i];
    // As in Kafka, topics without partitions are omitted from the response.
    std::erase_if(requested.topics, [](const auto& topic) { return topic.partition_indexes.empty(); });
    response.markers[i].producer_id = requested.producer_id;
    response.markers[i].topics.resize(requested.topics.size());
    for (size_t j = 0; j < requested.topics.size(); ++j) {
      const metadata::Topic* topic = image->find_topic(requested.topics[j].name);
      auto& topic_response = response.markers[i].topics[j];
      topic_response.name = requested.topics[j].name;
      topic_response.partitions.resize(requested.topics[j].partition_indexes.size());
      for (size_t k = 0; k < topic_response.partitions.size(); ++k) {
        auto& partition_result = topic_response.partitions[k];
        partition_result.partition_index = requested.topics[j].partition_indexes[k];
        const metadata::Partition* partition =
            topic == nullptr ? nullptr : topic->find(partition_result.partition_index);
        if (partition == nullptr || !partition->has_replica(broker.config.node_id.value()))
          partition_result.error_code = ErrorCode::unknown_topic_or_partition;
        else if (!is_known_coordinator_epoch(*image, requested.coordinator_epoch))
          partition_result.error_code = ErrorCode::not_leader_or_follower;
        else
          calls.push_back({.access = access,
                           .key = {topic->id, partition_result.partition_index},
                           .marker = marker_of(requested),
                           .deadline_us = deadline_us,
                           .broker = &broker,
                           .result = &partition_result.error_code});
      }
    }
  }
  co_await call_partitions(broker.replicas, std::move(calls));
  co_return response;
}

// Merges the response into one entry per producer. After an error, Apache Kafka's coordinator resends a transaction's
// markers as separate entries in one request. The coordinator looks up results by producer id, so it would see only a
// producer's last entry and keep waiting for the other results.
static protocol::WriteTxnMarkersResponse merge_by_producer(protocol::WriteTxnMarkersResponse response) {
  protocol::WriteTxnMarkersResponse merged;
  std::map<int64_t, size_t> positions;
  for (auto& marker : response.markers) {
    const auto [position, is_new] = positions.emplace(marker.producer_id, merged.markers.size());
    if (is_new)
      merged.markers.push_back(std::move(marker));
    else
      std::ranges::move(marker.topics, std::back_inserter(merged.markers[position->second].topics));
  }
  return merged;
}

static protocol::WriteTxnMarkersResponse reject_all_markers(const protocol::WriteTxnMarkersRequest& request,
                                                            ErrorCode error) {
  protocol::WriteTxnMarkersResponse response;
  for (const auto& requested : request.markers) {
    auto& marker_result = response.markers.emplace_back();
    marker_result.producer_id = requested.producer_id;
    for (const auto& topic : requested.topics) {
      if (topic.partition_indexes.empty()) continue;
      auto& topic_result = marker_result.topics.emplace_back();
      topic_result.name = topic.name;
      for (const int32_t partition : topic.partition_indexes)
        topic_result.partitions.push_back({.partition_index = partition, .error_code = error});
    }
  }
  return response;
}

task<Reply> handle_write_txn_markers(RequestContext& context, Gate<ApiKey::write_txn_markers> gate) {
  MOLDAU_DECODE(WriteTxnMarkersRequest, request, context);
  auto access = gate.may_on_cluster<Operation::alter>(false);
  if (!access) access = gate.may_on_cluster<Operation::cluster_action>();
  if (!access)
    co_return make_reply(context,
                         merge_by_producer(reject_all_markers(request, ErrorCode::cluster_authorization_failed)));
  co_return make_reply(context, merge_by_producer(co_await write_markers(context.broker, *access, std::move(request))));
}

}  // namespace moldau::broker
