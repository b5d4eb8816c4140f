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
  if (!request) co_return refuse_malformed(context, request.error());
  const auto access = gate.template may_on_cluster<operation>();
  if (!access) {
    Response refused;
    if constexpr (requires { refused.error_message; })
      set_error(refused, protocol::ErrorCode::cluster_authorization_failed);
    else
      refused.error_code = protocol::ErrorCode::cluster_authorization_failed;
    co_return make_reply(context, refused);
  }
  co_return make_reply(context, co_await context.broker.controller.ask_voter(*access, std::move(*request),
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
