// ListGroups, versions 0 to 5: filters by state (KIP-518) and type (KIP-848). The broker merges the results of all
// shards.

#include <algorithm>
#include <set>

#include "base/letter_case.h"
#include "groups/group_kinds.h"
#include "groups/operations.h"

namespace moldau::groups {
namespace {

using protocol::ListGroupsResponse;

std::string trimmed(std::string_view text) {
  // Like Java's String.trim(), removes all characters up to and including the space.
  while (!text.empty() && static_cast<unsigned char>(text.front()) <= ' ') text.remove_prefix(1);
  while (!text.empty() && static_cast<unsigned char>(text.back()) <= ' ') text.remove_suffix(1);
  return std::string(text);
}

bool names(const std::set<std::string>& filter, std::string_view name) {
  return filter.empty() || filter.contains(lower_case(name));
}

ListGroupsResponse::ListedGroup listed(const Group& group) {
  ListGroupsResponse::ListedGroup one;
  one.group_id = group.id;
  const auto* classic = std::get_if<ClassicGroup>(&group.kind);
  one.group_type = type_name(type_of(group));
  one.group_state = state_name(group);
  // For all newer groups, Kafka uses the type's name in both fields.
  one.protocol_type = classic == nullptr ? one.group_type : classic->protocol_type.value_or("");
  return one;
}

}  // namespace

void list_groups(Turn& turn, const Call& call, const protocol::ListGroupsRequest& request) {
  std::set<std::string> states;
  for (const std::string& state : request.states_filter) states.insert(trimmed(lower_case(state)));
  std::set<std::string> types;
  for (const std::string& type : request.types_filter) types.insert(lower_case(type));
  ListGroupsResponse response;
  for (const auto& [id, group] : turn.shard.groups) {
    if (!is_visible(*group)) continue;
    auto one = listed(*group);
    if (names(states, one.group_state) && names(types, one.group_type)) response.groups.push_back(std::move(one));
  }
  reply(turn, call.token, std::move(response));
}

}  // namespace moldau::groups
