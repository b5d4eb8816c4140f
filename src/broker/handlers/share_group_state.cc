// The inter-broker share coordinator APIs (KIP-932).
#include "broker/api_handlers.h"
#include "broker/broker.h"
#include "broker/handlers/set_error.h"
#include "broker/reply.h"
#include "coordinators/share_state_messages.h"
#include "protocol/messages/delete_share_group_state_response.h"
#include "protocol/messages/initialize_share_group_state_response.h"
#include "protocol/messages/read_share_group_state_response.h"
#include "protocol/messages/read_share_group_state_summary_response.h"
#include "protocol/messages/write_share_group_state_response.h"

namespace moldau::broker {

using runtime::task;

// Returns a result for each requested partition.
template <class Request, class Response, ApiKey api>
static task<Reply> serve_share_state(RequestContext& context, Gate<api> gate) {
  const auto request = decode_request<Request>(context);
  if (!request) co_return reject_malformed(context, request.error());
  const auto access = gate.template may_on_cluster<security::Operation::cluster_action>();
  Response response;
  for (const auto& topic : request->topics) {
    auto& result = response.results.emplace_back();
    result.topic_id = topic.topic_id;
    for (const auto& partition : topic.partitions) {
      if (context.shard.shard.should_yield()) co_await runtime::yield();
      share::StateResult state_result{
          .error = protocol::ErrorCode::cluster_authorization_failed, .message = {}, .state = {}};
      if (access)
        state_result = co_await context.broker.shares.submit_local(
            *access, coordinators::state_request({request->group_id, topic.topic_id, partition.partition}, partition));
      auto& partition_result = result.partitions.emplace_back();
      partition_result.partition = partition.partition;
      coordinators::fill_partition_result(partition_result, state_result);
    }
  }
  co_return make_reply(context, response);
}

task<Reply> handle_initialize_share_group_state(RequestContext& context,
                                                Gate<ApiKey::initialize_share_group_state> gate) {
  return serve_share_state<protocol::InitializeShareGroupStateRequest, protocol::InitializeShareGroupStateResponse>(
      context, gate);
}

task<Reply> handle_read_share_group_state(RequestContext& context, Gate<ApiKey::read_share_group_state> gate) {
  return serve_share_state<protocol::ReadShareGroupStateRequest, protocol::ReadShareGroupStateResponse>(context, gate);
}

task<Reply> handle_write_share_group_state(RequestContext& context, Gate<ApiKey::write_share_group_state> gate) {
  return serve_share_state<protocol::WriteShareGroupStateRequest, protocol::WriteShareGroupStateResponse>(context,
                                                                                                          gate);
}

task<Reply> handle_delete_share_group_state(RequestContext& context, Gate<ApiKey::delete_share_group_state> gate) {
  return serve_share_state<protocol::DeleteShareGroupStateRequest, protocol::DeleteShareGroupStateResponse>(context,
                                                                                                            gate);
}

task<Reply> handle_read_share_group_state_summary(RequestContext& context,
                                                  Gate<ApiKey::read_share_group_state_summary> gate) {
  return serve_share_state<protocol::ReadShareGroupStateSummaryRequest, protocol::ReadShareGroupStateSummaryResponse>(
      context, gate);
}

}  // namespace moldau::broker
