// Converts between LeaveGroup versions. Before version 3, the request identifies a single member and the response has
// no member list.
#pragma once

#include <cstdint>
#include <vector>

#include "protocol/messages/leave_group_request.h"
#include "protocol/messages/leave_group_response.h"

namespace moldau::groups {

[[nodiscard]] std::vector<protocol::LeaveGroupRequest::MemberIdentity> leaving_members(
    const protocol::LeaveGroupRequest& request, int16_t version);
// Converts the response to `version`. Before version 3, the member's error becomes the top-level error.
[[nodiscard]] protocol::LeaveGroupResponse to_response_version(protocol::LeaveGroupResponse response, int16_t version);

}  // namespace moldau::groups
