// Reconciles a streams group member with its target assignment (KIP-1071). The member first revokes the tasks that are
// not in its target, then receives new tasks as their previous owners release them. A process has only one state
// directory per task, so members of the same process also wait for each other's standby and warm-up tasks.
#pragma once

#include <cstdint>
#include <optional>

#include "base/result.h"
#include "groups/streams/streams_group.h"

namespace moldau::groups {

struct StreamsReconciliationContext {
  const StreamsGroup& group;
  const Tasks& target;  // this member's target assignment
  int32_t target_epoch = 0;
  // The owned tasks reported in the heartbeat; null if omitted.
  const std::optional<Tasks>& owned;
};

// Returns the member's next state, or its current state if reconciliation cannot proceed yet. Fails with
// FENCED_MEMBER_EPOCH if the member is in an unknown state (written by a newer release) and may still own tasks.
[[nodiscard]] result<StreamsMember, ErrorCode> reconcile(const StreamsMember& member,
                                                         const StreamsReconciliationContext& context);

}  // namespace moldau::groups
