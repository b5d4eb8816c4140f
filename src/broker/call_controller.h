// Sends a request to the active controller on behalf of a client.
#pragma once

#include "base/text.h"
#include "broker/broker.h"
#include "broker/request.h"
#include "protocol/node_identity.h"

namespace moldau::broker {

// The quorum epoch of the controller whose balancer has this client id, if it is one.
[[nodiscard]] inline std::optional<int32_t> balancer_epoch(std::string_view client_id) {
  if (!client_id.starts_with(protocol::balancer_client_id_prefix)) return std::nullopt;
  return parse_number<int32_t>(client_id.substr(protocol::balancer_client_id_prefix.size()));
}

// On a broker listener, returns only after this node has applied the resulting metadata change, so that the client can
// read its own write. On a controller listener, there is no such wait: the client is another node, which waits until it
// has applied the change locally.
template <class Request>
[[nodiscard]] runtime::task<quorum::ControllerChannel::Response<Request>> call_controller(const RequestContext& context,
                                                                                          security::Authorized access,
                                                                                          Request request) {
  quorum::ControllerChannel& controller = context.broker.controller;
  const controller::Requester client{context.connection.principal.name, context.client_id,
                                     balancer_epoch(context.client_id)};
  // Nodes have no quota.
  const controller::Requester* const requester =
      context.connection.is_node && !client.controller_epoch ? nullptr : &client;
  if (context.connection.role != ListenerRole::controller)
    co_return co_await controller.send(access, std::move(request), context.version, requester);
  auto response = co_await controller.serve(access, std::move(request), context.version, requester);
  context.connection.failed_with_not_controller = quorum::ControllerChannel::has_not_controller_error(response);
  co_return response;
}

}  // namespace moldau::broker
