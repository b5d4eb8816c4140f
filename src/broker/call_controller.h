// Sends a request to the active controller on behalf of a client.
#pragma once

#include "broker/broker.h"
#include "broker/request.h"

namespace moldau::broker {

// On a broker listener, returns only after this node has applied the resulting metadata change, so that the client can
// read its own write. On a controller listener, there is no such wait: the client is another node, which waits until it
// has applied the change locally.
template <class Request>
[[nodiscard]] runtime::task<quorum::ControllerChannel::Response<Request>> call_controller(const RequestContext& context,
                                                                                          security::Authorized access,
                                                                                          Request request) {
  quorum::ControllerChannel& controller = context.broker.controller;
  const controller::Requester client{context.connection.principal.name, context.client_id};
  const controller::Requester* const requester = context.connection.is_node ? nullptr : &client;  // for the quota
  if (context.connection.role != ListenerRole::controller)
    co_return co_await controller.send(access, std::move(request), context.version, requester);
  auto response = co_await controller.serve(access, std::move(request), context.version, requester);
  context.connection.failed_with_not_controller = quorum::ControllerChannel::has_not_controller_error(response);
  co_return response;
}

}  // namespace moldau::broker
