// AddRaftVoter, RemoveRaftVoter and UpdateRaftVoter: membership changes of the metadata quorum (KIP-853).
#include "broker/api_handlers.h"
#include "broker/broker.h"
#include "broker/handlers/set_error.h"
#include "broker/reply.h"
#include "protocol/messages/add_raft_voter_request.h"
#include "protocol/messages/add_raft_voter_response.h"
#include "protocol/messages/remove_raft_voter_request.h"
#include "protocol/messages/remove_raft_voter_response.h"
#include "protocol/messages/update_raft_voter_request.h"
#include "protocol/messages/update_raft_voter_response.h"

namespace moldau::broker {

using runtime::task;
using security::Operation;

template <class Request, class Response, Operation operation, ApiKey key>
static task<Reply> change_voters(RequestContext& context, Gate<key> gate) {
  auto request = decode_request<Request>(context);
  if (!request) co_return reject_malformed(context, request.error());
  const auto access = gate.template may_on_cluster<operation>();
  if (!access) {
    Response error_response;
    if constexpr (requires { error_response.error_message; })
      set_error(error_response, protocol::ErrorCode::cluster_authorization_failed);
    else
      error_response.error_code = protocol::ErrorCode::cluster_authorization_failed;
    co_return make_reply(context, error_response);
  }
  co_return make_reply(context, co_await context.broker.controller.send_to_voter(*access, std::move(*request),
                                                                                 context.connection.listener_name));
}

task<Reply> handle_add_raft_voter(RequestContext& context, Gate<ApiKey::add_raft_voter> gate) {
  return change_voters<protocol::AddRaftVoterRequest, protocol::AddRaftVoterResponse, Operation::alter>(context, gate);
}

task<Reply> handle_remove_raft_voter(RequestContext& context, Gate<ApiKey::remove_raft_voter> gate) {
  return change_voters<protocol::RemoveRaftVoterRequest, protocol::RemoveRaftVoterResponse, Operation::alter>(context,
                                                                                                              gate);
}

task<Reply> handle_update_raft_voter(RequestContext& context, Gate<ApiKey::update_raft_voter> gate) {
  return change_voters<protocol::UpdateRaftVoterRequest, protocol::UpdateRaftVoterResponse, Operation::cluster_action>(
      context, gate);
}

}  // namespace moldau::broker
