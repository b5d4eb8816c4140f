// ElectLeaders (KIP-183, KIP-460): preferred leader election, or unclean election for leaderless partitions.
#include "broker/api_handlers.h"
#include "broker/call_controller.h"
#include "broker/handlers/set_error.h"
#include "broker/reply.h"

namespace moldau::broker {

static protocol::ElectLeadersResponse reject_elections(const protocol::ElectLeadersRequest& request) {
  protocol::ElectLeadersResponse response;
  response.error_code = protocol::ErrorCode::cluster_authorization_failed;
  if (!request.topic_partitions) return response;
  for (const auto& topic : *request.topic_partitions) {
    auto& result = response.replica_election_results.emplace_back();
    result.topic = topic.topic;
    for (const int32_t partition : topic.partitions) {
      result.partition_result.emplace_back().partition_id = partition;
      set_error(result.partition_result.back(), protocol::ErrorCode::cluster_authorization_failed);
    }
  }
  return response;
}

runtime::task<Reply> handle_elect_leaders(RequestContext& context, Gate<ApiKey::elect_leaders> gate) {
  MOLDAU_DECODE(ElectLeadersRequest, request, context);
  const auto access = gate.may_on_cluster<security::Operation::alter>();
  if (!access) co_return make_reply(context, reject_elections(request));
  co_return make_reply(context, co_await call_controller(context, *access, std::move(request)));
}

}  // namespace moldau::broker
