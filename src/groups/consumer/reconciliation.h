// Reconciles a consumer group member with its target assignment (KIP-848). The member first revokes the partitions that
// are not in its target, then receives new partitions as their previous owners release them. This order ensures that a
// partition never has two owners.
#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "base/result.h"
#include "groups/consumer/consumer_group.h"

namespace moldau::groups {

struct ReconciliationContext {
  const ConsumerGroup& group;
  const Partitions& target;  // this member's target assignment
  int32_t target_epoch = 0;
  const std::set<Uuid>& subscribed;  // existing topics in the member's current subscription
  bool has_subscription_changed = false;
  // The owned partitions reported in the heartbeat; null if omitted.
  const std::optional<Partitions>& owned;
};

// Returns the member's next state, or its current state if reconciliation cannot proceed yet. Fails with
// FENCED_MEMBER_EPOCH if the member is in an unknown state (written by a newer release) and may still own partitions.
[[nodiscard]] result<ConsumerMember, ErrorCode> reconcile(const ConsumerMember& member,
                                                          const ReconciliationContext& context);

}  // namespace moldau::groups
