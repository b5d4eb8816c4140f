// Asks the active controller for a client.
#pragma once

#include "broker/broker.h"
#include "broker/request.h"

namespace moldau::broker {

// On a broker's listener, returns once this node has applied the change, so that the client finds it here. On a
// controller's listener the client is another node, which applies the change by itself.
template <class Request>
[[nodiscard]] runtime::task<quorum::ControllerChannel::Response<Request>> ask_controller(const RequestContext& context,
                                                                                         security::Authorized access,
                                                                                         Request request) {
  quorum::ControllerChannel& controller = context.broker.controller;
  const controller::Requester requester{context.connection.principal.name, context.client_id};
  if (context.connection.role != ListenerRole::controller)
    co_return co_await controller.ask(access, std::move(request), context.version, &requester);
  auto response = co_await controller.serve(access, std::move(request), context.version, &requester);
  context.connection.needs_another_controller = quorum::ControllerChannel::is_from_follower(response);
  co_return response;
}

}  // namespace moldau::broker
