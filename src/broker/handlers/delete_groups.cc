// DeleteGroups: removes empty groups and their offsets.
#include "broker/api_handlers.h"
#include "broker/group_request.h"
#include "broker/reply.h"

namespace moldau::broker {

using protocol::DeleteGroupsRequest;
using protocol::DeleteGroupsResponse;
using protocol::ErrorCode;
using security::Operation;

runtime::task<Reply> handle_delete_groups(RequestContext& context, Gate<ApiKey::delete_groups> gate) {
  MOLDAU_DECODE(DeleteGroupsRequest, request, context);
  DeleteGroupsResponse response;
  const auto reject = [&response](const std::string& group_id, ErrorCode error) {
    auto& entry = response.results.emplace_back();
    entry.group_id = group_id;
    entry.error_code = error;
  };
  const auto filtered = gate.filter_authorized<Operation::delete_>(request.groups_names, group_resource);
  const auto make_request = [](const std::vector<std::string>& ids) {
    DeleteGroupsRequest part;
    part.groups_names = ids;
    return groups::Request(std::move(part));
  };
  auto parts = co_await context.broker.groups.submit_for_groups(filtered.authorized, make_group_call(context),
                                                                request.groups_names, make_request);
  for (auto& part : parts) {
    if (part.response)
      std::ranges::move(std::get<DeleteGroupsResponse>(*part.response).results, std::back_inserter(response.results));
    else
      for (const std::string& group_id : part.groups) reject(group_id, part.response.error());
  }
  for (const std::string& group_id : filtered.denied) reject(group_id, ErrorCode::group_authorization_failed);
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
