#include "groups/streams_assignor.h"

#include <algorithm>
#include <deque>
#include <set>
#include <tuple>

namespace moldau::groups {
namespace {

struct Process {
  size_t members = 0;
  size_t tasks = 0;
  TaskSet has;
  std::set<std::pair<size_t, size_t>> by_tasks;  // (task count, index) of each member

  [[nodiscard]] double load() const { return static_cast<double>(tasks) / static_cast<double>(members); }
  // The process load, then the entry of its least loaded member.
  using Rank = std::pair<double, std::pair<size_t, size_t>>;
  [[nodiscard]] Rank rank() const { return {load(), *by_tasks.begin()}; }
};

struct Assignee {
  const StreamsMember* member = nullptr;
  Process* process = nullptr;
  size_t index = 0;
  size_t tasks = 0;
  Tasks result;
};

// The maximum number of tasks per member in a balanced assignment. When a member reaches the quota, it is recomputed
// for the remaining members and tasks.
class Quota {
 public:
  Quota(size_t tasks, size_t members) : tasks_(tasks), members_(members) { share(); }

  [[nodiscard]] bool allows(const Assignee& one) const { return one.tasks < each_; }
  void note(const Assignee& one) {
    if (one.tasks != each_ || members_ == 0) return;
    --members_;
    tasks_ -= std::min(tasks_, each_);
    share();
  }

 private:
  void share() { each_ = members_ == 0 ? 0 : (tasks_ + members_ - 1) / members_; }

  size_t tasks_;
  size_t members_;
  size_t each_ = 0;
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
      Assignee& one = assignees_.emplace_back(member.get(), &process, assignees_.size());
      process.by_tasks.emplace(0, one.index);
      for (const auto& [task, epoch] : member->assigned.active) had_active_[task] = &one;
      note_copies(one, group.offsets.find(id));
    }
    for (const auto& [id, process] : processes_) ranks_.insert(process.rank());
    for (auto& [task, copies] : had_copy_)
      std::ranges::sort(copies, [](const Copy& a, const Copy& b) {
        return std::tie(b.is_standby, b.offset, a.at->member->id) < std::tie(a.is_standby, a.offset, b.at->member->id);
      });
  }

  std::map<std::string, Tasks> assign() {
    assign_active();
    if (standby_replicas_ > 0) assign_standby();
    std::map<std::string, Tasks> result;
    for (Assignee& one : assignees_) result.emplace(one.member->id, std::move(one.result));
    return result;
  }

 private:
  struct Copy {
    Assignee* at = nullptr;
    bool is_standby = false;  // if false, the member only has leftover state on disk
    int64_t offset = 0;
  };

  void note_copies(Assignee& one, const TaskOffsetsPtr* reported) {
    static const std::map<TaskId, int64_t> none;
    const std::map<TaskId, int64_t>& offsets = reported == nullptr ? none : (*reported)->at;
    const TaskSet& standby = one.member->assigned.standby;
    for (const TaskId& task : standby) {
      const auto offset = offsets.find(task);
      had_copy_[task].push_back({&one, true, offset == offsets.end() ? 0 : offset->second});
    }
    for (const auto& [task, offset] : offsets)
      if (!standby.contains(task)) had_copy_[task].push_back({&one, false, offset});
  }

  void give(Assignee& one, const TaskId& task, bool is_active) {
    (is_active ? one.result.active : one.result.standby).insert(task);
    Process& process = *one.process;
    ranks_.erase(process.rank());
    process.has.insert(task);
    ++process.tasks;
    process.by_tasks.erase({one.tasks, one.index});
    process.by_tasks.emplace(++one.tasks, one.index);
    ranks_.insert(process.rank());
    if (is_active) active_quota_.note(one);
    quota_.note(one);
  }

  // Returns the least loaded member with local state for the task, or null if there is none. With `in_other_process`,
  // skips processes to which the task is already assigned.
  Assignee* find_copy(const TaskId& task, bool in_other_process) {
    const auto copies = had_copy_.find(task);
    if (copies == had_copy_.end()) return nullptr;
    Assignee* best = nullptr;
    for (const Copy& copy : copies->second) {
      if (in_other_process && copy.at->process->has.contains(task)) continue;
      if (best == nullptr || (copy.at->process->load() < best->process->load() && copy.at->tasks < best->tasks))
        best = copy.at;
    }
    return best;
  }

  // Returns the least loaded member of the least loaded process that does not have the task. Null if all have it.
  Assignee* find_idlest(const TaskId& task) {
    for (const auto& [load, idlest] : ranks_)
      if (Assignee& one = assignees_[idlest.second]; !one.process->has.contains(task)) return &one;
    return nullptr;
  }

  // Assigns tasks first to their previous owners, then to members with local state, then to the least loaded members.
  void assign_active() {
    std::ranges::sort(active_, {}, [](const TaskId& task) { return std::tie(task.partition, task.subtopology); });
    std::erase_if(active_, [&](const TaskId& task) {
      const auto before = had_active_.find(task);
      const bool stays = before != had_active_.end() && active_quota_.allows(*before->second);
      if (stays) give(*before->second, task, true);
      return stays;
    });
    std::erase_if(active_, [&](const TaskId& task) {
      Assignee* copy = find_copy(task, false);
      const bool fits = copy != nullptr && active_quota_.allows(*copy);
      if (fits) give(*copy, task, true);
      return fits;
    });
    std::ranges::sort(active_);
    for (const TaskId& task : active_)
      if (Assignee* idlest = find_idlest(task)) give(*idlest, task, true);
  }

  void assign_standby() {
    std::vector<TaskId> rest;  // one entry per standby replica
    std::ranges::sort(stateful_, std::greater(),
                      [](const TaskId& task) { return std::tie(task.partition, task.subtopology); });
    for (const TaskId& task : stateful_)
      for (size_t i = 0; i < standby_replicas_; ++i) {
        const auto before = had_active_.find(task);
        Assignee* best = before == had_active_.end() ? nullptr : before->second;
        if (best == nullptr || best->process->has.contains(task) || !quota_.allows(*best)) best = find_copy(task, true);
        if (best != nullptr && quota_.allows(*best)) {
          give(*best, task, false);
          continue;
        }
        rest.insert(rest.end(), standby_replicas_ - i, task);
        break;
      }
    std::ranges::sort(rest, std::greater());
    for (const TaskId& task : rest)
      if (Assignee* idlest = find_idlest(task)) give(*idlest, task, false);
  }

  std::vector<TaskId> active_;
  std::vector<TaskId> stateful_;
  size_t standby_replicas_;
  Quota active_quota_;
  Quota quota_;  // includes standby tasks
  std::map<std::string, Process> processes_;
  std::set<Process::Rank> ranks_;
  std::deque<Assignee> assignees_;
  std::map<TaskId, Assignee*> had_active_;
  std::map<TaskId, std::vector<Copy>> had_copy_;  // best candidate first
};

}  // namespace

std::map<std::string, Tasks> assign_tasks(const StreamsGroup& group,
                                          const std::map<std::string, SubtopologyPlan>& subtopologies,
                                          int32_t standby_replicas) {
  std::vector<TaskId> active;
  std::vector<TaskId> stateful;
  for (const auto& [id, subtopology] : subtopologies)
    for (int32_t partition = 0; partition < subtopology.tasks; ++partition) {
      active.push_back({id, partition});
      if (subtopology.is_stateful) stateful.push_back({id, partition});
    }
  return StickyAssignment(group, std::move(active), std::move(stateful), static_cast<size_t>(standby_replicas))
      .assign();
}

}  // namespace moldau::groups
