#include "groups/classic/leave_group_versions.h"

#include <utility>

namespace moldau::groups {

using protocol::ErrorCode;
using protocol::LeaveGroupRequest;
using protocol::LeaveGroupResponse;

std::vector<LeaveGroupRequest::MemberIdentity> leaving_members(const LeaveGroupRequest& request, int16_t version) {
  if (version >= 3) return request.members;
  LeaveGroupRequest::MemberIdentity identity;
  identity.member_id = request.member_id;
  return {std::move(identity)};
}

LeaveGroupResponse to_response_version(LeaveGroupResponse response, int16_t version) {
  if (version >= 3) return response;
  if (response.error_code == ErrorCode::none && !response.members.empty())
    response.error_code = response.members.front().error_code;
  response.members.clear();
  return response;
}

}  // namespace moldau::groups
