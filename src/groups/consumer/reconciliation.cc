#include "groups/consumer/reconciliation.h"

#include <algorithm>

namespace moldau::groups {
namespace {

bool contains_partition(const PartitionEpochs& partitions, const Uuid& topic_id, int32_t partition) {
  const auto topic = partitions.find(topic_id);
  return topic != partitions.end() && topic->second.contains(partition);
}

// Whether the member may still own any of `partitions`. Assumes that it does if the heartbeat omits the owned
// partitions.
bool may_own(const std::optional<Partitions>& owned, const PartitionEpochs& partitions) {
  if (!owned) return true;
  return std::ranges::any_of(*owned, [&](const auto& topic) {
    return std::ranges::any_of(
        topic.second, [&](int32_t partition) { return contains_partition(partitions, topic.first, partition); });
  });
}

void transition_member(ConsumerMember& member, int32_t epoch, MemberState state) {
  member.previous_epoch = member.epoch;
  member.epoch = epoch;
  member.state = state;
}

ConsumerMember next_assignment(const ConsumerMember& member, const ReconciliationContext& context, int32_t epoch) {
  PartitionEpochs kept;
  PartitionEpochs revoked;
  for (const auto& [topic_id, epochs] : member.assigned) {
    const auto target = context.target.find(topic_id);
    const bool is_target_topic = target != context.target.end() && context.subscribed.contains(topic_id);
    for (const auto& [partition, assignment_epoch] : epochs) {
      const bool is_retained = is_target_topic && std::ranges::binary_search(target->second, partition);
      (is_retained ? kept : revoked)[topic_id][partition] = assignment_epoch;
    }
  }
  ConsumerMember next = member;
  // The member stays at its current epoch until it acknowledges the revocation. Until then it still owns the partitions
  // and can commit their final offsets.
  if (!revoked.empty() && may_own(context.owned, revoked)) {
    transition_member(next, epoch, MemberState::unrevoked_partitions);
    next.assigned = std::move(kept);
    next.revoking = std::move(revoked);
    return next;
  }
  bool has_unreleased = false;
  for (const auto& [topic_id, partitions] : context.target) {
    if (!context.subscribed.contains(topic_id)) continue;
    for (const int32_t partition : partitions) {
      if (contains_partition(kept, topic_id, partition)) continue;
      // Withhold a partition until its previous owner has released it, or both members would consume it.
      const bool is_free =
          context.group.is_unowned({topic_id, partition}) || contains_partition(member.revoking, topic_id, partition);
      if (is_free)
        kept[topic_id][partition] = context.target_epoch;
      else
        has_unreleased = true;
    }
  }
  transition_member(next, context.target_epoch,
                    has_unreleased ? MemberState::unreleased_partitions : MemberState::stable);
  next.assigned = std::move(kept);
  next.revoking.clear();
  return next;
}

// Revokes the partitions of topics that the member has unsubscribed from, without waiting for a new target assignment.
ConsumerMember drop_unsubscribed(const ConsumerMember& member, const ReconciliationContext& context) {
  ConsumerMember next = member;
  PartitionEpochs revoking = member.revoking;
  for (const auto& [topic_id, epochs] : member.assigned) {
    if (context.subscribed.contains(topic_id)) continue;
    revoking[topic_id].insert(epochs.begin(), epochs.end());
    next.assigned.erase(topic_id);
  }
  if (next.assigned.size() == member.assigned.size()) return member;
  if (may_own(context.owned, revoking)) {
    next.revoking = std::move(revoking);
    transition_member(next, member.epoch, MemberState::unrevoked_partitions);
  } else {
    transition_member(next, member.epoch, member.state);
  }
  return next;
}

}  // namespace

result<ConsumerMember, ErrorCode> reconcile(const ConsumerMember& member, const ReconciliationContext& context) {
  switch (member.state) {
    case MemberState::stable:
      if (member.epoch != context.target_epoch) return next_assignment(member, context, member.epoch);
      return context.has_subscription_changed ? drop_unsubscribed(member, context) : member;
    case MemberState::unrevoked_partitions:
      if (!may_own(context.owned, member.revoking)) return next_assignment(member, context, member.epoch);
      return context.has_subscription_changed ? drop_unsubscribed(member, context) : member;
    case MemberState::unreleased_partitions:
      return next_assignment(member, context, member.epoch);
    case MemberState::unknown:
      if (!context.owned || !context.owned->empty()) return fail(ErrorCode::fenced_member_epoch);
      return next_assignment(member, context, context.target_epoch);
  }
  return fail(ErrorCode::fenced_member_epoch);
}

}  // namespace moldau::groups
