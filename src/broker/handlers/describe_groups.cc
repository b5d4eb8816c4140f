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
  const auto refuse = [&response](const std::string& group_id, ErrorCode error) {
    auto& group = response.groups.emplace_back();
    group.group_id = group_id;
    group.error_code = error;
  };
  const auto sifted = gate.sift<Operation::describe>(request.groups, group_resource);
  for (const std::string& group_id : sifted.denied) refuse(group_id, ErrorCode::group_authorization_failed);
  const auto part_of = [](const std::vector<std::string>& ids) {
    DescribeGroupsRequest part;
    part.groups = ids;
    return groups::Request(std::move(part));
  };
  protocol::ResponseBudget budget(context.shard.descriptions);
  auto parts =
      co_await context.broker.groups.ask_for_groups(sifted.kept, call_of(context, &budget), request.groups, part_of);
  for (auto& part : parts) {
    if (part.answer)
      std::ranges::move(std::get<DescribeGroupsResponse>(*part.answer).groups, std::back_inserter(response.groups));
    else
      for (const std::string& group_id : part.groups) refuse(group_id, part.answer.error());
  }
  if (request.include_authorized_operations)
    for (auto& group : response.groups)
      if (group.error_code == ErrorCode::none)
        group.authorized_operations = gate.operations_on(ResourceType::group, group.group_id);
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
