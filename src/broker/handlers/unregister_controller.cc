// UnregisterController: removes a decommissioned controller from the metadata.
#include "broker/api_handlers.h"
#include "broker/call_controller.h"
#include "broker/handlers/set_error.h"
#include "broker/reply.h"

namespace moldau::broker {

runtime::task<Reply> handle_unregister_controller(RequestContext& context, Gate<ApiKey::unregister_controller> gate) {
  MOLDAU_DECODE(UnregisterControllerRequest, request, context);
  const auto access = gate.may_on_cluster<security::Operation::alter>();
  if (!access) {
    protocol::UnregisterControllerResponse error_response;
    set_error(error_response, protocol::ErrorCode::cluster_authorization_failed);
    co_return make_reply(context, error_response);
  }
  co_return make_reply(context, co_await call_controller(context, *access, request));
}

}  // namespace moldau::broker
