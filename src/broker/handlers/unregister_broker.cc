// UnregisterBroker (KIP-631): removes a decommissioned broker from the metadata, for example one left over from a
// previous cluster. Kafka can also unregister a running broker, which then stops serving until it restarts; this node
// rejects a request to unregister itself.
#include <fmt/format.h>

#include "broker/api_handlers.h"
#include "broker/call_controller.h"
#include "broker/handlers/set_error.h"
#include "broker/reply.h"

namespace moldau::broker {

runtime::task<Reply> handle_unregister_broker(RequestContext& context, Gate<ApiKey::unregister_broker> gate) {
  MOLDAU_DECODE(UnregisterBrokerRequest, request, context);
  const auto access = gate.may_on_cluster<security::Operation::alter>();
  protocol::UnregisterBrokerResponse error_response;
  if (!access) {
    set_error(error_response, protocol::ErrorCode::cluster_authorization_failed);
    co_return make_reply(context, error_response);
  }
  if (request.broker_id == context.broker.config.node_id.value()) {
    set_error(error_response, protocol::ErrorCode::invalid_request,
              fmt::format("Cannot unregister broker {}: it is the running node that handles this request.",
                          request.broker_id));
    co_return make_reply(context, error_response);
  }
  co_return make_reply(context, co_await call_controller(context, *access, request));
}

}  // namespace moldau::broker
