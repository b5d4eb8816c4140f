// ListGroups, versions 0 to 5. The broker pages through the groups of each coordinator shard and filters them.
#include "groups/list_groups.h"

#include <algorithm>
#include <set>

#include "base/text.h"
#include "groups/group_kinds.h"
#include "groups/operations.h"

namespace moldau::groups {
namespace {

using protocol::ListGroupsResponse;

bool passes_filter(const std::set<std::string>& filter, std::string_view name) {
  return filter.empty() || filter.contains(lower_case(name));
}

ListGroupsResponse::ListedGroup to_listed_group(const Group& group) {
  ListGroupsResponse::ListedGroup entry;
  entry.group_id = group.id;
  const auto* classic = std::get_if<ClassicGroup>(&group.kind);
  entry.group_type = type_name(type_of(group));
  entry.group_state = state_name(group);
  // For non-classic groups, Kafka reports the group type as the protocol type.
  entry.protocol_type = classic == nullptr ? entry.group_type : classic->protocol_type.value_or("");
  return entry;
}

}  // namespace

GroupFilter::GroupFilter(const protocol::ListGroupsRequest& request) {
  for (const std::string& state : request.states_filter) states_.emplace(trimmed(lower_case(state)));
  for (const std::string& type : request.types_filter) types_.insert(lower_case(type));
}

bool GroupFilter::matches(const ListGroupsResponse::ListedGroup& group) const {
  return passes_filter(states_, group.group_state) && passes_filter(types_, group.group_type);
}

void list_groups(EventContext& context, const Call& call, const ListGroupsPageRequest& request) {
  const auto& groups = context.shard.groups;
  ListGroupsResponse response;
  auto next = request.after ? groups.upper_bound(*request.after) : groups.begin();
  for (size_t bytes = 0; next != groups.end() && bytes < protocol::list_page_bytes; ++next)
    if (is_visible(*next->second))
      bytes += protocol::memory_bytes(response.groups.emplace_back(to_listed_group(*next->second)));
  reply(context, call.token, std::move(response));
}

}  // namespace moldau::groups
