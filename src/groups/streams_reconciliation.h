// Brings one member of a streams group closer to the target assignment (KIP-1071): it first gives up what others are to
// get, and then gets what others have given up. A process keeps the state of a task only once, so its members also wait
// for each other.
#pragma once

#include <cstdint>
#include <optional>

#include "base/result.h"
#include "groups/streams_group.h"

namespace moldau::groups {

struct StreamsReconciliation {
  const StreamsGroup& group;
  const Tasks& target;  // of this member
  int32_t target_epoch = 0;
  // What the member says that it has; null if it did not say.
  const std::optional<Tasks>& owned;
};

// Returns the member's next state, which equals its current one if it must wait. Fails with FENCED_MEMBER_EPOCH if a
// newer release has left it in a state that this one does not know, and it still has tasks.
[[nodiscard]] result<StreamsMember, ErrorCode> reconcile(const StreamsMember& member,
                                                         const StreamsReconciliation& towards);

}  // namespace moldau::groups
