// Requests from brokers and controllers to the active controller: registration (KIP-631, KIP-919), heartbeats, ISR
// changes (KIP-497), log directory assignments (KIP-858), and producer id block allocation (KIP-730).
#include "broker/api_handlers.h"
#include "broker/call_controller.h"
#include "broker/reply.h"

namespace moldau::broker {

using runtime::task;

template <class Request, ApiKey key>
static task<Reply> serve_controller_request(RequestContext& context, Gate<key> gate) {
  auto request = decode_request<Request>(context);
  if (!request) co_return reject_malformed(context, request.error());
  const auto access = gate.template may_on_cluster<security::Operation::cluster_action>();
  if (!access) {
    quorum::ControllerChannel::Response<Request> error_response;
    error_response.error_code = protocol::ErrorCode::cluster_authorization_failed;
    co_return make_reply(context, error_response);
  }
  co_return make_reply(context, co_await call_controller(context, *access, std::move(*request)));
}

task<Reply> handle_allocate_producer_ids(RequestContext& context, Gate<ApiKey::allocate_producer_ids> gate) {
  return serve_controller_request<protocol::AllocateProducerIdsRequest>(context, gate);
}

task<Reply> handle_alter_partition(RequestContext& context, Gate<ApiKey::alter_partition> gate) {
  return serve_controller_request<protocol::AlterPartitionRequest>(context, gate);
}

task<Reply> handle_assign_replicas_to_dirs(RequestContext& context, Gate<ApiKey::assign_replicas_to_dirs> gate) {
  return serve_controller_request<protocol::AssignReplicasToDirsRequest>(context, gate);
}

task<Reply> handle_broker_heartbeat(RequestContext& context, Gate<ApiKey::broker_heartbeat> gate) {
  return serve_controller_request<protocol::BrokerHeartbeatRequest>(context, gate);
}

task<Reply> handle_broker_registration(RequestContext& context, Gate<ApiKey::broker_registration> gate) {
  return serve_controller_request<protocol::BrokerRegistrationRequest>(context, gate);
}

task<Reply> handle_controller_registration(RequestContext& context, Gate<ApiKey::controller_registration> gate) {
  return serve_controller_request<protocol::ControllerRegistrationRequest>(context, gate);
}

}  // namespace moldau::broker
