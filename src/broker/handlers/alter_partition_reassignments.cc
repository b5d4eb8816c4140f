// AlterPartitionReassignments (KIP-455): moves partitions to other brokers. (Moves between the directories of one
// broker are AlterReplicaLogDirs.)
#include "broker/api_handlers.h"
#include "broker/call_controller.h"
#include "broker/handlers/set_error.h"
#include "broker/reply.h"

namespace moldau::broker {

using protocol::AlterPartitionReassignmentsRequest;
using protocol::AlterPartitionReassignmentsResponse;
using protocol::ErrorCode;

// Like Kafka, sets the error both at the top level and for each partition.
static AlterPartitionReassignmentsResponse reject_reassignments(const AlterPartitionReassignmentsRequest& request) {
  AlterPartitionReassignmentsResponse response;
  response.allow_replication_factor_change = request.allow_replication_factor_change;
  set_error(response, ErrorCode::cluster_authorization_failed);
  for (const auto& topic : request.topics) {
    auto& topic_response = response.responses.emplace_back();
    topic_response.name = topic.name;
    for (const auto& partition : topic.partitions) {
      topic_response.partitions.emplace_back().partition_index = partition.partition_index;
      set_error(topic_response.partitions.back(), ErrorCode::cluster_authorization_failed);
    }
  }
  return response;
}

runtime::task<Reply> handle_alter_partition_reassignments(RequestContext& context,
                                                          Gate<ApiKey::alter_partition_reassignments> gate) {
  MOLDAU_DECODE(AlterPartitionReassignmentsRequest, request, context);
  const auto access = gate.may_on_cluster<security::Operation::alter>();
  if (!access) co_return make_reply(context, reject_reassignments(request));
  co_return make_reply(context, co_await call_controller(context, *access, std::move(request)));
}

}  // namespace moldau::broker
