// DescribeGroups: state and members of classic groups.
#include "broker/api_handlers.h"
#include "broker/group_request.h"
#include "broker/reply.h"

namespace moldau::broker {

using protocol::DescribeGroupsRequest;
using protocol::DescribeGroupsResponse;
using protocol::ErrorCode;
using security::Operation;
using security::ResourceType;

runtime::task<Reply> handle_describe_groups(RequestContext& context, Gate<ApiKey::describe_groups> gate) {
  MOLDAU_DECODE(DescribeGroupsRequest, request, context);
  DescribeGroupsResponse response;
  const auto reject = [&response](const std::string& group_id, ErrorCode error) {
    auto& group = response.groups.emplace_back();
    group.group_id = group_id;
    group.error_code = error;
  };
  const auto filtered = gate.filter_authorized<Operation::describe>(request.groups, group_resource);
  for (const std::string& group_id : filtered.denied) reject(group_id, ErrorCode::group_authorization_failed);
  const auto make_request = [](const std::vector<std::string>& ids) {
    DescribeGroupsRequest part;
    part.groups = ids;
    return groups::Request(std::move(part));
  };
  protocol::ResponseBudget budget(context.shard.describe_pool);
  auto parts = co_await context.broker.groups.submit_for_groups(filtered.authorized, make_group_call(context, &budget),
                                                                request.groups, make_request);
  for (auto& part : parts) {
    if (part.response)
      std::ranges::move(std::get<DescribeGroupsResponse>(*part.response).groups, std::back_inserter(response.groups));
    else
      for (const std::string& group_id : part.groups) reject(group_id, part.response.error());
  }
  if (request.include_authorized_operations)
    for (auto& group : response.groups)
      if (group.error_code == ErrorCode::none)
        group.authorized_operations = gate.authorized_operations(ResourceType::group, group.group_id);
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
