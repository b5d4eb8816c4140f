// Which requests may make a coordinator hold more memory than before. They are rejected during a memory alarm. Stable
// groups need none of them: their members send heartbeats, overwrite their offsets, and may leave.
#pragma once

#include "groups/shard_state.h"

namespace moldau::groups {

[[nodiscard]] bool may_grow(const ShardState& shard, const Request& request);

}  // namespace moldau::groups
