// Identifies requests that can increase a coordinator's memory usage. Such requests get a retriable error during a
// memory alarm. Stable groups are unaffected: their members can still heartbeat, overwrite their offsets, and leave.
#pragma once

#include "groups/shard_state.h"

namespace moldau::groups {

// Returns the id of the group that the request may create or enlarge, or null if the request only reads or removes
// state.
[[nodiscard]] const std::string* group_that_may_grow(const Request& request);

// Whether the request must be rejected at the memory alarm level in `call`.
[[nodiscard]] bool is_blocked_by_alarm(ShardState& shard, const Call& call, const Request& request);

}  // namespace moldau::groups
