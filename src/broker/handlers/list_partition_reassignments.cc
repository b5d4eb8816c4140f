// ListPartitionReassignments (KIP-455): the reassignments in progress. Moves between the log directories of one broker
// are not included; DescribeLogDirs shows those.
#include <set>

#include "broker/api_handlers.h"
#include "broker/api_shard.h"
#include "broker/reply.h"
#include "protocol/messages/list_partition_reassignments_request.h"
#include "protocol/messages/list_partition_reassignments_response.h"

namespace moldau::broker {

using protocol::ErrorCode;
using protocol::ListPartitionReassignmentsRequest;
using protocol::ListPartitionReassignmentsResponse;
using runtime::task;

task<Reply> handle_list_partition_reassignments(RequestContext& context,
                                                Gate<ApiKey::list_partition_reassignments> gate) {
  MOLDAU_DECODE(ListPartitionReassignmentsRequest, request, context);
  ListPartitionReassignmentsResponse response;
  if (!gate.may_on_cluster<security::Operation::describe>()) {
    response.error_code = ErrorCode::cluster_authorization_failed;
    response.error_message = protocol::error_message(ErrorCode::cluster_authorization_failed);
    co_return make_reply(context, response);
  }
  const metadata::MetadataImagePtr image = context.image();
  if (image->totals.reassigning == 0) co_return make_reply(context, response);
  std::set<std::pair<std::string_view, int32_t>> requested;
  if (request.topics)
    for (const auto& topic : *request.topics)
      for (const int32_t partition : topic.partition_indexes) requested.emplace(topic.name, partition);
  for (const auto& [id, topic] : image->topics_by_id) {
    ListPartitionReassignmentsResponse::OngoingTopicReassignment ongoing;
    ongoing.name = topic->name;
    for (const metadata::Partition& partition : topic->partitions) {
      if (partition.adding_replicas.empty() && partition.removing_replicas.empty()) continue;
      if (request.topics && !requested.contains({topic->name, partition.index})) continue;
      auto& entry = ongoing.partitions.emplace_back();
      entry.partition_index = partition.index;
      entry.replicas = partition.replicas;
      entry.adding_replicas = partition.adding_replicas;
      entry.removing_replicas = partition.removing_replicas;
    }
    if (!ongoing.partitions.empty()) response.topics.push_back(std::move(ongoing));
  }
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
