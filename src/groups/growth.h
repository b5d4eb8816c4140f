// Identifies requests that can increase a coordinator's memory usage, which get a retriable error during a memory
// alarm. Stable groups are unaffected: their members can still heartbeat, overwrite their offsets, and leave.
#pragma once

#include "groups/shard_state.h"

namespace moldau::groups {

// The group that the request may create or add to; null if it only reads or removes.
[[nodiscard]] const std::string* growing_group(const Request& request);

[[nodiscard]] bool is_blocked_by_alarm(ShardState& shard, const Call& call, const Request& request);

}  // namespace moldau::groups
