// JoinGroup: joins a classic group, or rejoins it during a rebalance.
#include "broker/api_handlers.h"
#include "broker/group_request.h"

namespace moldau::broker {

runtime::task<Reply> handle_join_group(RequestContext& context, Gate<ApiKey::join_group> gate) {
  MOLDAU_DECODE(JoinGroupRequest, request, context);
  co_return co_await serve_group_member_request<protocol::JoinGroupResponse>(context, gate, std::move(request));
}

}  // namespace moldau::broker
