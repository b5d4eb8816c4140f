// A power loss can take records whose commit survives. New records then reuse their offsets, and the group would skip
// them, unless its client validates its position by leader epoch (KIP-320). So the coordinator moves such an offset
// back. See CoordinatorShard::suspect_offsets().
#pragma once

#include "groups/shard_state.h"

namespace moldau::groups {

[[nodiscard]] SurvivingEnds find_suspect_partitions(const ShardState& shard);
void rewind_offsets(EventContext& context, const SurvivingEnds& ends);
// Whether the group has an offset that may still be moved back.
[[nodiscard]] bool must_withhold(const EventContext& context, const OffsetFetchGroup& request);

}  // namespace moldau::groups
