// Which requests may make a coordinator hold more memory than before, and must wait during a memory alarm. Stable
// groups need none of them: their members send heartbeats, overwrite their offsets, and may leave.
#pragma once

#include "groups/shard_state.h"

namespace moldau::groups {

// The group that the request may create or add to; null if it only reads or removes.
[[nodiscard]] const std::string* growing_group(const Request& request);

[[nodiscard]] bool is_stopped_by_alarm(ShardState& shard, const Call& call, const Request& request);

}  // namespace moldau::groups
