// OffsetForLeaderEpoch (KIP-320): returns the end offset of a leader epoch, so that a client can detect log truncation.
#include "broker/api_handlers.h"
#include "broker/broker.h"
#include "broker/partition_requests.h"
#include "broker/reply.h"
#include "protocol/messages/offset_for_leader_epoch_request.h"
#include "protocol/messages/offset_for_leader_epoch_response.h"

namespace moldau::broker {

using protocol::ErrorCode;
using protocol::OffsetForLeaderEpochRequest;
using protocol::OffsetForLeaderEpochResponse;
using replicas::Partition;
using runtime::task;
using security::Operation;
using security::ResourceType;

static task<void> find_epoch_end_offset(Partition& partition,
                                        const OffsetForLeaderEpochRequest::OffsetForLeaderPartition& requested,
                                        bool is_node, OffsetForLeaderEpochResponse::EpochEndOffset& partition_result) {
  if (const ErrorCode epoch_error = partition.check_leader_epoch(requested.current_leader_epoch);
      epoch_error != ErrorCode::none) {
    partition_result.error_code = epoch_error;
    co_return;
  }
  const LeaderEpoch epoch(requested.leader_epoch);
  auto end = partition.end_offset_for_epoch(epoch);
  // A consumer that comes from a mirror's source may have read records that are still to be copied.
  if (end && !is_node && partition.is_mirrored() && end->end_offset == partition.log_end_offset() &&
      partition.mirror()->source_end > end->end_offset)
    end = {epoch, partition.mirror()->source_end};
  if (!end) co_return;  // unknown epoch: return -1
  partition_result.leader_epoch = end->epoch.value();
  partition_result.end_offset = end->end_offset.value();
}

task<Reply> handle_offset_for_leader_epoch(RequestContext& context, Gate<ApiKey::offset_for_leader_epoch> gate) {
  MOLDAU_DECODE(OffsetForLeaderEpochRequest, request, context);
  const metadata::MetadataImagePtr image = context.image();
  OffsetForLeaderEpochResponse response;
  response.topics.resize(request.topics.size());
  std::vector<PartitionCall> calls;
  // Followers are authorized by CLUSTER_ACTION (KIP-101), consumers by DESCRIBE on the topic (KIP-320).
  const auto cluster_access = gate.may_on_cluster<Operation::cluster_action>(false);
  for (size_t i = 0; i < request.topics.size(); ++i) {
    response.topics[i].topic = request.topics[i].topic;
    response.topics[i].partitions.resize(request.topics[i].partitions.size());
    const auto access =
        cluster_access ? cluster_access : gate.may<Operation::describe, ResourceType::topic>(request.topics[i].topic);
    const metadata::Topic* topic = image->find_topic(request.topics[i].topic);
    for (size_t j = 0; j < request.topics[i].partitions.size(); ++j) {
      const auto& requested = request.topics[i].partitions[j];
      auto& partition_result = response.topics[i].partitions[j];
      partition_result.partition = requested.partition;
      if (!access) {
        partition_result.error_code = ErrorCode::topic_authorization_failed;
        continue;
      }
      if (topic == nullptr || topic->find(requested.partition) == nullptr) {
        partition_result.error_code = ErrorCode::unknown_topic_or_partition;
        continue;
      }
      calls.push_back({.access = *access,
                       .key = {topic->id, requested.partition},
                       .current_leader_epoch = requested.current_leader_epoch,
                       .run =
                           [&requested, &partition_result, is_node = context.connection.is_node](Partition& partition) {
                             return find_epoch_end_offset(partition, requested, is_node, partition_result);
                           },
                       .reject = [&partition_result](ErrorCode error) { partition_result.error_code = error; },
                       .accepts_any_replica = is_log_comparison(request.replica_id, *topic, requested.partition),
                       .can_run_asleep =
                           [&requested](const Partition& partition) {
                             return partition.knows_epoch(LeaderEpoch(requested.leader_epoch));
                           }});
    }
  }
  co_await call_partitions(context.broker.replicas, std::move(calls));
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
