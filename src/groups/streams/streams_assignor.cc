#include "groups/streams/streams_assignor.h"

#include <algorithm>
#include <deque>
#include <set>
#include <tuple>

namespace moldau::groups {
namespace {

struct Process {
  size_t members = 0;
  size_t tasks = 0;
  TaskSet assigned;
  std::set<std::pair<size_t, size_t>> members_by_load;  // (task count, index) of each member

  [[nodiscard]] double load() const { return static_cast<double>(tasks) / static_cast<double>(members); }
  // Sort key for processes: the process load, then the (task count, index) of the process's least loaded member.
  using Rank = std::pair<double, std::pair<size_t, size_t>>;
  [[nodiscard]] Rank rank() const { return {load(), *members_by_load.begin()}; }
};

struct Assignee {
  const StreamsMember* member = nullptr;
  Process* process = nullptr;
  size_t index = 0;
  size_t tasks = 0;
  Tasks result;
};

// The maximum number of tasks per member in a balanced assignment. Whenever a member reaches the quota, the quota is
// recomputed for the remaining members and tasks.
class Quota {
 public:
  Quota(size_t tasks, size_t members) : tasks_(tasks), members_(members) { recompute(); }

  [[nodiscard]] bool allows(const Assignee& assignee) const { return assignee.tasks < limit_; }
  void on_assigned(const Assignee& assignee) {
    if (assignee.tasks != limit_ || members_ == 0) return;
    --members_;
    tasks_ -= std::min(tasks_, limit_);
    recompute();
  }

 private:
  void recompute() { limit_ = members_ == 0 ? 0 : (tasks_ + members_ - 1) / members_; }

  size_t tasks_;
  size_t members_;
  size_t limit_ = 0;
};

class StickyAssignment {
 public:
  StickyAssignment(const StreamsGroup& group, std::vector<TaskId> active, std::vector<TaskId> stateful,
                   size_t standby_replicas)
      : active_(std::move(active)),
        stateful_(std::move(stateful)),
        standby_replicas_(standby_replicas),
        active_quota_(active_.size(), group.members.size()),
        quota_(active_.size() + stateful_.size() * standby_replicas, group.members.size()) {
    for (const auto& [id, member] : group.members) {
      Process& process = processes_[member->process_id];
      ++process.members;
      Assignee& assignee = assignees_.emplace_back(member.get(), &process, assignees_.size());
      process.members_by_load.emplace(0, assignee.index);
      for (const auto& [task, epoch] : member->assigned.active) previous_active_[task] = &assignee;
      record_local_state(assignee, group.task_offsets.find(id));
    }
    for (const auto& [id, process] : processes_) ranks_.insert(process.rank());
    for (auto& [task, candidates] : local_states_)
      std::ranges::sort(candidates, [](const LocalState& a, const LocalState& b) {
        return std::tie(b.is_standby, b.offset, a.assignee->member->id) <
               std::tie(a.is_standby, a.offset, b.assignee->member->id);
      });
  }

  std::map<std::string, Tasks> assign() {
    assign_active();
    if (standby_replicas_ > 0) assign_standby();
    std::map<std::string, Tasks> result;
    for (Assignee& assignee : assignees_) result.emplace(assignee.member->id, std::move(assignee.result));
    return result;
  }

 private:
  struct LocalState {
    Assignee* assignee = nullptr;
    bool is_standby = false;  // if false, the member only has leftover state on disk
    int64_t offset = 0;
  };

  void record_local_state(Assignee& assignee, const TaskOffsetsPtr* reported) {
    static const std::map<TaskId, int64_t> none;
    const std::map<TaskId, int64_t>& offsets = reported == nullptr ? none : (*reported)->offsets;
    const TaskSet& standby = assignee.member->assigned.standby;
    for (const TaskId& task : standby) {
      const auto offset = offsets.find(task);
      local_states_[task].push_back({&assignee, true, offset == offsets.end() ? 0 : offset->second});
    }
    for (const auto& [task, offset] : offsets)
      if (!standby.contains(task)) local_states_[task].push_back({&assignee, false, offset});
  }

  void assign_task(Assignee& assignee, const TaskId& task, bool is_active) {
    (is_active ? assignee.result.active : assignee.result.standby).insert(task);
    Process& process = *assignee.process;
    ranks_.erase(process.rank());
    process.assigned.insert(task);
    ++process.tasks;
    process.members_by_load.erase({assignee.tasks, assignee.index});
    process.members_by_load.emplace(++assignee.tasks, assignee.index);
    ranks_.insert(process.rank());
    if (is_active) active_quota_.on_assigned(assignee);
    quota_.on_assigned(assignee);
  }

  // Returns the least loaded member with local state for the task, or null if there is none. With `in_other_process`,
  // skips processes to which the task is already assigned.
  Assignee* find_with_local_state(const TaskId& task, bool in_other_process) {
    const auto candidates = local_states_.find(task);
    if (candidates == local_states_.end()) return nullptr;
    Assignee* best = nullptr;
    for (const LocalState& candidate : candidates->second) {
      if (in_other_process && candidate.assignee->process->assigned.contains(task)) continue;
      if (best == nullptr ||
          (candidate.assignee->process->load() < best->process->load() && candidate.assignee->tasks < best->tasks))
        best = candidate.assignee;
    }
    return best;
  }

  // Returns the least loaded member of the least loaded process that does not have the task, or null if every process
  // already has the task.
  Assignee* find_least_loaded(const TaskId& task) {
    for (const auto& [load, least_loaded] : ranks_)
      if (Assignee& assignee = assignees_[least_loaded.second]; !assignee.process->assigned.contains(task))
        return &assignee;
    return nullptr;
  }

  // Assigns tasks first to their previous owners, then to members with local state, then to the least loaded members.
  void assign_active() {
    std::ranges::sort(active_, {}, [](const TaskId& task) { return std::tie(task.partition, task.subtopology); });
    std::erase_if(active_, [&](const TaskId& task) {
      const auto previous = previous_active_.find(task);
      const bool is_retained = previous != previous_active_.end() && active_quota_.allows(*previous->second);
      if (is_retained) assign_task(*previous->second, task, true);
      return is_retained;
    });
    std::erase_if(active_, [&](const TaskId& task) {
      Assignee* candidate = find_with_local_state(task, false);
      const bool fits = candidate != nullptr && active_quota_.allows(*candidate);
      if (fits) assign_task(*candidate, task, true);
      return fits;
    });
    std::ranges::sort(active_);
    for (const TaskId& task : active_)
      if (Assignee* least_loaded = find_least_loaded(task)) assign_task(*least_loaded, task, true);
  }

  void assign_standby() {
    std::vector<TaskId> unassigned;  // one entry per standby replica
    std::ranges::sort(stateful_, std::greater(),
                      [](const TaskId& task) { return std::tie(task.partition, task.subtopology); });
    for (const TaskId& task : stateful_)
      for (size_t i = 0; i < standby_replicas_; ++i) {
        const auto previous = previous_active_.find(task);
        Assignee* best = previous == previous_active_.end() ? nullptr : previous->second;
        if (best == nullptr || best->process->assigned.contains(task) || !quota_.allows(*best))
          best = find_with_local_state(task, true);
        if (best != nullptr && quota_.allows(*best)) {
          assign_task(*best, task, false);
          continue;
        }
        unassigned.insert(unassigned.end(), standby_replicas_ - i, task);
        break;
      }
    std::ranges::sort(unassigned, std::greater());
    for (const TaskId& task : unassigned)
      if (Assignee* least_loaded = find_least_loaded(task)) assign_task(*least_loaded, task, false);
  }

  std::vector<TaskId> active_;
  std::vector<TaskId> stateful_;
  size_t standby_replicas_;
  Quota active_quota_;
  Quota quota_;  // includes standby tasks
  std::map<std::string, Process> processes_;
  std::set<Process::Rank> ranks_;
  std::deque<Assignee> assignees_;
  std::map<TaskId, Assignee*> previous_active_;
  std::map<TaskId, std::vector<LocalState>> local_states_;  // best candidate first
};

}  // namespace

std::map<std::string, Tasks> assign_tasks(const StreamsGroup& group,
                                          const std::map<std::string, ConfiguredSubtopology>& subtopologies,
                                          int32_t standby_replicas) {
  std::vector<TaskId> active;
  std::vector<TaskId> stateful;
  for (const auto& [id, subtopology] : subtopologies)
    for (int32_t partition = 0; partition < subtopology.task_count; ++partition) {
      active.push_back({id, partition});
      if (subtopology.is_stateful) stateful.push_back({id, partition});
    }
  return StickyAssignment(group, std::move(active), std::move(stateful), static_cast<size_t>(standby_replicas))
      .assign();
}

}  // namespace moldau::groups
