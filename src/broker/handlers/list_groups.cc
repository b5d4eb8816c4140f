// ListGroups: lists every group that this node coordinates. If the list exceeds the response memory budget, it is
// truncated and the response has an error code.
#include "groups/list_groups.h"

#include "broker/api_handlers.h"
#include "broker/broker.h"
#include "broker/group_request.h"
#include "broker/reply.h"

namespace moldau::broker {

using protocol::ErrorCode;
using protocol::ListGroupsResponse;
using security::Operation;
using security::ResourceType;

runtime::task<Reply> handle_list_groups(RequestContext& context, Gate<ApiKey::list_groups> gate) {
  MOLDAU_DECODE(ListGroupsRequest, request, context);
  ListGroupsResponse response;
  protocol::ResponseBudget budget(context.shard.describe_pool);
  const groups::GroupFilter filter(request);
  const bool may_describe_all = gate.may_on_cluster<Operation::describe>(false).has_value();
  using NextPage = coordinators::GroupCoordinators::Hosts::NextPage;
  const auto add_page = [&](ListGroupsResponse page) -> NextPage {
    if (page.error_code != ErrorCode::none) response.error_code = page.error_code;
    if (page.groups.empty()) return std::nullopt;
    const groups::ListGroupsPageRequest next{page.groups.back().group_id};
    for (auto& group : page.groups) {
      if (!filter.matches(group)) continue;
      if (!may_describe_all && !gate.may<Operation::describe, ResourceType::group>(group.group_id, false)) continue;
      if (const ErrorCode budget_error = budget.reserve_entry(protocol::memory_bytes(group));
          budget_error != ErrorCode::none)
        return fail(budget_error);
      response.groups.push_back(std::move(group));
    }
    return next;
  };
  const ErrorCode budget_error = co_await context.broker.groups.list([&add_page](groups::Response page) {
    return runtime::ready(add_page(std::get<ListGroupsResponse>(std::move(page))));
  });
  if (budget_error != ErrorCode::none) response.error_code = budget_error;
  if (budget_error == protocol::ResponseBudget::retry_later) response.groups.clear();
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
