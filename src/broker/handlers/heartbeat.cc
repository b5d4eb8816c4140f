// Heartbeat: keeps the session of a classic group member alive.
#include "broker/api_handlers.h"
#include "broker/group_request.h"

namespace moldau::broker {

runtime::task<Reply> handle_heartbeat(RequestContext& context, Gate<ApiKey::heartbeat> gate) {
  MOLDAU_DECODE(HeartbeatRequest, request, context);
  co_return co_await serve_group_member_request<protocol::HeartbeatResponse>(context, gate, std::move(request));
}

}  // namespace moldau::broker
