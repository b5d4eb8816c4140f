#include "groups/reconciliation.h"

#include <algorithm>

#include "base/mutant.h"

namespace moldau::groups {
namespace {

bool has(const PartitionEpochs& partitions, const Uuid& topic_id, int32_t partition) {
  const auto topic = partitions.find(topic_id);
  return topic != partitions.end() && topic->second.contains(partition);
}

// Whether the member may still own any of `partitions`. Assumes that it does if the heartbeat omits the owned
// partitions.
bool may_own(const std::optional<Partitions>& owned, const PartitionEpochs& partitions) {
  if (!owned) return true;
  return std::ranges::any_of(*owned, [&](const auto& topic) {
    return std::ranges::any_of(topic.second, [&](int32_t one) { return has(partitions, topic.first, one); });
  });
}

void move_to(ConsumerMember& member, int32_t epoch, MemberState state) {
  member.previous_epoch = member.epoch;
  member.epoch = epoch;
  member.state = state;
}

ConsumerMember next_assignment(const ConsumerMember& member, const Reconciliation& towards, int32_t epoch) {
  PartitionEpochs kept;
  PartitionEpochs revoked;
  for (const auto& [topic_id, epochs] : member.assigned) {
    const auto target = towards.target.find(topic_id);
    const bool is_wanted = target != towards.target.end() && towards.subscribed.contains(topic_id);
    for (const auto& [partition, since] : epochs) {
      const bool stays = is_wanted && std::ranges::binary_search(target->second, partition);
      (stays ? kept : revoked)[topic_id][partition] = since;
    }
  }
  ConsumerMember next = member;
  // The member stays at its current epoch until it acknowledges the revocation. Until then it still owns the partitions
  // and can commit their final offsets.
  if (!revoked.empty() && may_own(towards.owned, revoked) && !MOLDAU_MUTANT("partition-moves-before-it-is-revoked")) {
    move_to(next, epoch, MemberState::unrevoked_partitions);
    next.assigned = std::move(kept);
    next.revoking = std::move(revoked);
    return next;
  }
  bool waits_for_others = false;
  for (const auto& [topic_id, partitions] : towards.target) {
    if (!towards.subscribed.contains(topic_id)) continue;
    for (const int32_t partition : partitions) {
      if (has(kept, topic_id, partition)) continue;
      // Withhold a partition until its previous owner has released it, or both members would consume it.
      const bool is_free = towards.group.is_free({topic_id, partition}) || has(member.revoking, topic_id, partition);
      if (is_free || MOLDAU_MUTANT("partition-assigned-while-held"))
        kept[topic_id][partition] = towards.target_epoch;
      else
        waits_for_others = true;
    }
  }
  move_to(next, towards.target_epoch, waits_for_others ? MemberState::unreleased_partitions : MemberState::stable);
  next.assigned = std::move(kept);
  next.revoking.clear();
  return next;
}

// Revokes the partitions of topics that the member has unsubscribed from, without waiting for a new target assignment.
ConsumerMember drop_unsubscribed(const ConsumerMember& member, const Reconciliation& towards) {
  ConsumerMember next = member;
  PartitionEpochs revoking = member.revoking;
  for (const auto& [topic_id, epochs] : member.assigned) {
    if (towards.subscribed.contains(topic_id)) continue;
    revoking[topic_id].insert(epochs.begin(), epochs.end());
    next.assigned.erase(topic_id);
  }
  if (next.assigned.size() == member.assigned.size()) return member;
  if (may_own(towards.owned, revoking)) {
    next.revoking = std::move(revoking);
    move_to(next, member.epoch, MemberState::unrevoked_partitions);
  } else {
    move_to(next, member.epoch, member.state);
  }
  return next;
}

}  // namespace

result<ConsumerMember, ErrorCode> reconcile(const ConsumerMember& member, const Reconciliation& towards) {
  switch (member.state) {
    case MemberState::stable:
      if (member.epoch != towards.target_epoch) return next_assignment(member, towards, member.epoch);
      return towards.has_subscription_changed ? drop_unsubscribed(member, towards) : member;
    case MemberState::unrevoked_partitions:
      if (!may_own(towards.owned, member.revoking)) return next_assignment(member, towards, member.epoch);
      return towards.has_subscription_changed ? drop_unsubscribed(member, towards) : member;
    case MemberState::unreleased_partitions:
      return next_assignment(member, towards, member.epoch);
    case MemberState::unknown:
      if (!towards.owned || !towards.owned->empty()) return fail(ErrorCode::fenced_member_epoch);
      return next_assignment(member, towards, towards.target_epoch);
  }
  return fail(ErrorCode::fenced_member_epoch);
}

}  // namespace moldau::groups
