// Vote, BeginQuorumEpoch and EndQuorumEpoch on a controller listener: leader election in the metadata quorum (KIP-595).
#include "broker/api_handlers.h"
#include "broker/broker.h"
#include "broker/reply.h"

namespace moldau::broker {

using runtime::task;

template <class Request, class Response, ApiKey key>
static task<Reply> serve_election_request(RequestContext& context, Gate<key> gate) {
  auto request = decode_request<Request>(context);
  if (!request) co_return reject_malformed(context, request.error());
  const auto access = gate.template may_on_cluster<security::Operation::cluster_action>();
  if (!access) {
    Response error_response;
    error_response.error_code = protocol::ErrorCode::cluster_authorization_failed;
    co_return make_reply(context, error_response);
  }
  co_return make_reply(context, co_await context.broker.controller.send_to_voter(*access, std::move(*request),
                                                                                 context.connection.listener_name));
}

task<Reply> handle_vote(RequestContext& context, Gate<ApiKey::vote> gate) {
  return serve_election_request<protocol::VoteRequest, protocol::VoteResponse>(context, gate);
}

task<Reply> handle_begin_quorum_epoch(RequestContext& context, Gate<ApiKey::begin_quorum_epoch> gate) {
  return serve_election_request<protocol::BeginQuorumEpochRequest, protocol::BeginQuorumEpochResponse>(context, gate);
}

task<Reply> handle_end_quorum_epoch(RequestContext& context, Gate<ApiKey::end_quorum_epoch> gate) {
  return serve_election_request<protocol::EndQuorumEpochRequest, protocol::EndQuorumEpochResponse>(context, gate);
}

}  // namespace moldau::broker
