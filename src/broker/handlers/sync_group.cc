// SyncGroup: the group leader submits the assignment, and each member receives its part.
#include "broker/api_handlers.h"
#include "broker/group_request.h"

namespace moldau::broker {

runtime::task<Reply> handle_sync_group(RequestContext& context, Gate<ApiKey::sync_group> gate) {
  MOLDAU_DECODE(SyncGroupRequest, request, context);
  co_return co_await serve_group_member_request<protocol::SyncGroupResponse>(context, gate, std::move(request));
}

}  // namespace moldau::broker
