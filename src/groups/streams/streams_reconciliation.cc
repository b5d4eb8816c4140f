#include "groups/streams/streams_reconciliation.h"

#include <algorithm>
#include <iterator>

namespace moldau::groups {
namespace {

template <class TaskCollection>
bool has_any(const TaskSet& owned, const TaskCollection& tasks) {
  return std::ranges::any_of(tasks, [&](const auto& entry) { return owned.contains(task_of(entry)); });
}

// Whether the member may still own any of `tasks`. Assumes that it does if the heartbeat omits the owned tasks.
bool may_own_tasks(const std::optional<Tasks>& owned, const AssignedTasks& tasks) {
  if (tasks.is_empty()) return false;
  return !owned || has_any(owned->active, tasks.active) || has_any(owned->standby, tasks.standby) ||
         has_any(owned->warmup, tasks.warmup);
}

// The member's target tasks that are still assigned to, or pending revocation by, other members.
struct UnreleasedTasks {
  TaskSet active;        // active in another process
  TaskSet same_process;  // held in any role in the member's process

  UnreleasedTasks(const StreamsGroup& group, const StreamsMember& member, const Tasks& target) {
    const auto is_in_target = [&](const TaskId& task) {
      return target.active.contains(task) || target.standby.contains(task) || target.warmup.contains(task);
    };
    for (const auto& [id, other] : group.members) {
      if (id == member.id) continue;
      const bool in_same_process = other->process_id == member.process_id;
      for (const AssignedTasks* other_tasks : {&other->assigned, &other->revoking}) {
        for (const auto& [task, epoch] : other_tasks->active)
          if (is_in_target(task)) (in_same_process ? same_process : active).insert(task);
        if (!in_same_process) continue;
        std::ranges::copy_if(other_tasks->standby, std::inserter(same_process, same_process.end()), is_in_target);
        std::ranges::copy_if(other_tasks->warmup, std::inserter(same_process, same_process.end()), is_in_target);
      }
    }
  }
};

// The difference between the member's current and target tasks for one role (active, standby or warm-up).
struct TaskDelta {
  TaskSet kept;
  TaskSet revoked;
  TaskSet added;
  bool has_unreleased = false;

  template <class TaskCollection, class IsUnreleased>
  TaskDelta(const TaskCollection& current, const TaskSet& target, const IsUnreleased& is_unreleased) {
    for (const auto& entry : current) (target.contains(task_of(entry)) ? kept : revoked).insert(task_of(entry));
    for (const TaskId& task : target) {
      if (kept.contains(task)) continue;
      if (is_unreleased(task))
        has_unreleased = true;
      else
        added.insert(task);
    }
  }
};

// Switching between standby and warm-up keeps the local state, so it requires no revocation.
void change_role(const TaskSet& current, TaskDelta& from, TaskDelta& to) {
  for (const TaskId& task : current)
    if (to.added.erase(task) > 0) {
      to.kept.insert(task);
      from.revoked.erase(task);
    }
}

void transition_member(StreamsMember& member, int32_t epoch, StreamsMemberState state) {
  member.previous_epoch = member.epoch;
  member.epoch = epoch;
  member.state = state;
}

StreamsMember next_assignment(const StreamsMember& member, const StreamsReconciliationContext& context, int32_t epoch) {
  const AssignedTasks& current = member.assigned;
  const Tasks& target = context.target;
  const UnreleasedTasks unreleased(context.group, member, target);
  const auto in_same_process = [&](const TaskId& task) { return unreleased.same_process.contains(task); };
  TaskDelta active(current.active, target.active,
                   [&](const TaskId& task) { return (in_same_process(task) || unreleased.active.contains(task)); });
  TaskDelta standby(current.standby, target.standby, in_same_process);
  TaskDelta warmup(current.warmup, target.warmup, in_same_process);
  for (const auto& [task, assignment_epoch] : current.active)
    if (standby.added.erase(task) > 0) standby.kept.insert(task);
  change_role(current.standby, standby, warmup);
  change_role(current.warmup, warmup, standby);

  // A standby or warm-up task that is being promoted stays assigned until it becomes active.
  const auto promoted = [&](const TaskSet& tasks) {
    TaskSet intersection;
    std::ranges::set_intersection(tasks, target.active, std::inserter(intersection, intersection.end()));
    return intersection;
  };
  for (const TaskId& task : promoted(current.standby)) standby.revoked.erase(task);
  for (const TaskId& task : promoted(current.warmup)) warmup.revoked.erase(task);
  AssignedTasks revoking{{}, standby.revoked, warmup.revoked};
  for (const TaskId& task : active.revoked) revoking.active.emplace(task, current.active.at(task));
  const bool must_revoke = may_own_tasks(context.owned, revoking);
  for (const TaskId& task : promoted(current.standby))
    if (must_revoke || !active.added.contains(task)) standby.kept.insert(task);
  for (const TaskId& task : promoted(current.warmup))
    if (must_revoke || !active.added.contains(task)) warmup.kept.insert(task);

  StreamsMember next = member;
  next.assigned = {{}, std::move(standby.kept), std::move(warmup.kept)};
  for (const TaskId& task : active.kept) next.assigned.active.emplace(task, current.active.at(task));
  if (must_revoke) {
    transition_member(next, epoch, StreamsMemberState::unrevoked_tasks);
    next.revoking = std::move(revoking);
    return next;
  }
  const bool has_unreleased = active.has_unreleased || standby.has_unreleased || warmup.has_unreleased;
  transition_member(next, context.target_epoch,
                    has_unreleased ? StreamsMemberState::unreleased_tasks : StreamsMemberState::stable);
  for (const TaskId& task : active.added) next.assigned.active.emplace(task, context.target_epoch);
  next.assigned.standby.merge(standby.added);
  next.assigned.warmup.merge(warmup.added);
  next.revoking = {};
  return next;
}

}  // namespace

result<StreamsMember, ErrorCode> reconcile(const StreamsMember& member, const StreamsReconciliationContext& context) {
  switch (member.state) {
    case StreamsMemberState::stable:
      if (member.epoch == context.target_epoch) return member;
      return next_assignment(member, context, member.epoch);
    case StreamsMemberState::unrevoked_tasks:
      if (may_own_tasks(context.owned, member.revoking)) return member;
      return next_assignment(member, context, member.epoch + 1);
    case StreamsMemberState::unreleased_tasks:
      return next_assignment(member, context, member.epoch);
    case StreamsMemberState::unknown:
      if (!context.owned || *context.owned != Tasks{}) return fail(ErrorCode::fenced_member_epoch);
      return next_assignment(member, context, context.target_epoch);
  }
  return fail(ErrorCode::fenced_member_epoch);
}

}  // namespace moldau::groups
