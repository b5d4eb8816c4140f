#include "groups/streams_reconciliation.h"

#include <algorithm>
#include <iterator>

#include "base/mutant.h"

namespace moldau::groups {
namespace {

template <class Held>
bool has_any(const TaskSet& owned, const Held& of) {
  return std::ranges::any_of(of, [&](const auto& one) { return owned.contains(task_of(one)); });
}

// Whether the member may still own any of `tasks`. Assumes that it does if the heartbeat omits the owned tasks.
bool may_have(const std::optional<Tasks>& owned, const HeldTasks& tasks) {
  if (tasks.is_empty()) return false;
  return !owned || has_any(owned->active, tasks.active) || has_any(owned->standby, tasks.standby) ||
         has_any(owned->warmup, tasks.warmup);
}

// The member's target tasks that are still assigned to, or pending revocation by, other members.
struct Occupied {
  TaskSet active;  // active in another process
  TaskSet here;    // held in any role in the member's process

  Occupied(const StreamsGroup& group, const StreamsMember& member, const Tasks& wanted) {
    const auto is_wanted = [&](const TaskId& task) {
      return wanted.active.contains(task) || wanted.standby.contains(task) || wanted.warmup.contains(task);
    };
    for (const auto& [id, other] : group.members) {
      if (id == member.id) continue;
      const bool is_here = other->process_id == member.process_id;
      for (const HeldTasks* held : {&other->assigned, &other->revoking}) {
        for (const auto& [task, epoch] : held->active)
          if (is_wanted(task)) (is_here ? here : active).insert(task);
        if (!is_here) continue;
        std::ranges::copy_if(held->standby, std::inserter(here, here.end()), is_wanted);
        std::ranges::copy_if(held->warmup, std::inserter(here, here.end()), is_wanted);
      }
    }
  }
};

// The difference between the member's current and target tasks for one role.
struct Step {
  TaskSet kept;
  TaskSet revoked;
  TaskSet granted;
  bool waits_for_others = false;

  template <class Held, class IsOccupied>
  Step(const Held& has, const TaskSet& target, const IsOccupied& is_occupied) {
    for (const auto& one : has) (target.contains(task_of(one)) ? kept : revoked).insert(task_of(one));
    for (const TaskId& task : target) {
      if (kept.contains(task)) continue;
      if (is_occupied(task))
        waits_for_others = true;
      else
        granted.insert(task);
    }
  }
};

// Switching between standby and warm-up keeps the local state, so it requires no revocation.
void change_role(const TaskSet& has, Step& from, Step& to) {
  for (const TaskId& task : has)
    if (to.granted.erase(task) > 0) {
      to.kept.insert(task);
      from.revoked.erase(task);
    }
}

void move_to(StreamsMember& member, int32_t epoch, StreamsMemberState state) {
  member.previous_epoch = member.epoch;
  member.epoch = epoch;
  member.state = state;
}

StreamsMember next_assignment(const StreamsMember& member, const StreamsReconciliation& towards, int32_t epoch) {
  const HeldTasks& has = member.assigned;
  const Tasks& target = towards.target;
  const Occupied occupied(towards.group, member, target);
  const auto is_here = [&](const TaskId& task) { return occupied.here.contains(task); };
  Step active(has.active, target.active, [&](const TaskId& task) {
    return (is_here(task) || occupied.active.contains(task)) && !MOLDAU_MUTANT("task-assigned-while-held");
  });
  Step standby(has.standby, target.standby, is_here);
  Step warmup(has.warmup, target.warmup, is_here);
  for (const auto& [task, since] : has.active)
    if (standby.granted.erase(task) > 0) standby.kept.insert(task);
  change_role(has.standby, standby, warmup);
  change_role(has.warmup, warmup, standby);

  // A standby or warm-up task that is being promoted stays assigned until it becomes active.
  const auto promoted = [&](const TaskSet& copies) {
    TaskSet all;
    std::ranges::set_intersection(copies, target.active, std::inserter(all, all.end()));
    return all;
  };
  for (const TaskId& task : promoted(has.standby)) standby.revoked.erase(task);
  for (const TaskId& task : promoted(has.warmup)) warmup.revoked.erase(task);
  HeldTasks revoking{{}, standby.revoked, warmup.revoked};
  for (const TaskId& task : active.revoked) revoking.active.emplace(task, has.active.at(task));
  const bool must_revoke = may_have(towards.owned, revoking) && !MOLDAU_MUTANT("task-moves-before-it-is-revoked");
  for (const TaskId& task : promoted(has.standby))
    if (must_revoke || !active.granted.contains(task)) standby.kept.insert(task);
  for (const TaskId& task : promoted(has.warmup))
    if (must_revoke || !active.granted.contains(task)) warmup.kept.insert(task);

  StreamsMember next = member;
  next.assigned = {{}, std::move(standby.kept), std::move(warmup.kept)};
  for (const TaskId& task : active.kept) next.assigned.active.emplace(task, has.active.at(task));
  if (must_revoke) {
    move_to(next, epoch, StreamsMemberState::unrevoked_tasks);
    next.revoking = std::move(revoking);
    return next;
  }
  const bool waits = active.waits_for_others || standby.waits_for_others || warmup.waits_for_others;
  move_to(next, towards.target_epoch, waits ? StreamsMemberState::unreleased_tasks : StreamsMemberState::stable);
  for (const TaskId& task : active.granted) next.assigned.active.emplace(task, towards.target_epoch);
  next.assigned.standby.merge(standby.granted);
  next.assigned.warmup.merge(warmup.granted);
  next.revoking = {};
  return next;
}

}  // namespace

result<StreamsMember, ErrorCode> reconcile(const StreamsMember& member, const StreamsReconciliation& towards) {
  switch (member.state) {
    case StreamsMemberState::stable:
      if (member.epoch == towards.target_epoch) return member;
      return next_assignment(member, towards, member.epoch);
    case StreamsMemberState::unrevoked_tasks:
      if (may_have(towards.owned, member.revoking)) return member;
      return next_assignment(member, towards, member.epoch + 1);
    case StreamsMemberState::unreleased_tasks:
      return next_assignment(member, towards, member.epoch);
    case StreamsMemberState::unknown:
      if (!towards.owned || *towards.owned != Tasks{}) return fail(ErrorCode::fenced_member_epoch);
      return next_assignment(member, towards, towards.target_epoch);
  }
  return fail(ErrorCode::fenced_member_epoch);
}

}  // namespace moldau::groups
