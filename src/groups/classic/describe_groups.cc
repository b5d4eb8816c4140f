// DescribeGroups, versions 0 to 6. The broker adds the authorized operations.

#include <fmt/format.h>

#include "groups/operations.h"

namespace moldau::groups {
namespace {

using protocol::DescribeGroupsResponse;

DescribeGroupsResponse::DescribedGroup describe(const std::string& id, const ClassicGroup& group,
                                                protocol::ResponseBudget* budget) {
  protocol::ResponseBudget::Part budget_part(budget);
  DescribeGroupsResponse::DescribedGroup description;
  description.group_id = id;
  description.group_state = state_name(group.state);
  description.protocol_type = group.protocol_type.value_or("");
  // The selected protocol and the members' metadata are reported only for a stable group, because a rebalance may
  // change them.
  const bool is_stable = group.state == ClassicState::stable;
  if (is_stable) description.protocol_data = group.protocol_name.value_or("");
  budget_part.add(description);
  for (const auto& [member_id, member] : group.members) {
    if (budget_part.is_full()) break;
    auto& entry = description.members.emplace_back();
    entry.member_id = member_id;
    entry.group_instance_id = member.instance_id;
    entry.client_id = member.client_id;
    entry.client_host = member.client_host;
    entry.member_assignment = member.assignment;
    const Bytes* metadata = is_stable ? member.metadata(description.protocol_data) : nullptr;
    if (metadata != nullptr) entry.member_metadata = *metadata;
    budget_part.add(entry);
  }
  return budget_part.finish(std::move(description));
}

DescribeGroupsResponse::DescribedGroup not_found(const std::string& id, bool exists, int16_t version) {
  DescribeGroupsResponse::DescribedGroup description;
  description.group_id = id;
  description.group_state = state_name(ClassicState::dead);
  if (version >= 6) {
    description.error_code = ErrorCode::group_id_not_found;
    description.error_message =
        exists ? fmt::format("Group {} is not a classic group.", id) : fmt::format("Group {} not found.", id);
  }
  return description;
}

}  // namespace

void describe_groups(EventContext& context, const Call& call, const protocol::DescribeGroupsRequest& request) {
  DescribeGroupsResponse response;
  response.groups.reserve(request.groups.size());
  for (const std::string& id : request.groups) {
    Group* group = find_group(context.shard, id);
    const bool exists = group != nullptr && is_visible(*group);
    const ClassicGroup* classic = exists ? as_classic(group) : nullptr;
    response.groups.push_back(classic != nullptr ? describe(id, *classic, call.budget)
                                                 : not_found(id, exists, call.version));
  }
  reply(context, call.token, std::move(response));
}

}  // namespace moldau::groups
