// GroupFilter applies the state filter (KIP-518) and type filter (KIP-848) of a ListGroups request.
#pragma once

#include <set>
#include <string>

#include "protocol/messages/list_groups_request.h"
#include "protocol/messages/list_groups_response.h"

namespace moldau::groups {

class GroupFilter {
 public:
  explicit GroupFilter(const protocol::ListGroupsRequest& request);
  [[nodiscard]] bool matches(const protocol::ListGroupsResponse::ListedGroup& group) const;

 private:
  std::set<std::string> states_;
  std::set<std::string> types_;
};

}  // namespace moldau::groups
