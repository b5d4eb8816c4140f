// Moves the groups that this broker coordinates back to where `moldau mirror recover` truncates. Other records get
// those offsets, and a group that the source does not have would skip them. Runs on shard 0.
#pragma once

#include "coordinators/group_coordinators.h"
#include "coordinators/share_coordinators.h"
#include "mirrors/source.h"
#include "protocol/messages/alter_mirror_request.h"

namespace moldau::mirrors {

// Returns the ids of the groups that it has moved. Fails unless all coordinators are available. May be repeated.
[[nodiscard]] task<client_result<std::vector<std::string>>> rewind_groups(replicas::Replicas& replicas,
                                                                          coordinators::GroupCoordinators& groups,
                                                                          coordinators::ShareCoordinators& shares,
                                                                          const protocol::AlterMirrorRequest& request);

}  // namespace moldau::mirrors
