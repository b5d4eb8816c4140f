// The tasks of a Kafka Streams application (KIP-1071): one for each partition that a subtopology reads.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace moldau::groups {

struct TaskId {
  std::string subtopology;
  int32_t partition = 0;
  friend auto operator<=>(const TaskId&, const TaskId&) = default;
};
using TaskSet = std::set<TaskId>;

// A member's target or reported tasks. A standby task maintains a replica of an active task's state; a warm-up task
// restores that state in order to become active later.
struct Tasks {
  TaskSet active;
  TaskSet standby;
  TaskSet warmup;
  friend bool operator==(const Tasks&, const Tasks&) = default;
};

// A member's current tasks. Each active task maps to the member epoch at which it was assigned.
struct AssignedTasks {
  std::map<TaskId, int32_t> active;
  TaskSet standby;
  TaskSet warmup;
  friend bool operator==(const AssignedTasks&, const AssignedTasks&) = default;

  [[nodiscard]] bool is_empty() const { return active.empty() && standby.empty() && warmup.empty(); }
};

// Returns the task id of an entry in a TaskSet or in a map keyed by task.
// NOLINTNEXTLINE(bugprone-return-const-ref-from-parameter): a projection, applied only to container elements
inline const TaskId& task_of(const TaskId& task) { return task; }
template <class Value>
const TaskId& task_of(const std::pair<const TaskId, Value>& entry) {
  return entry.first;
}

// Converts from the wire format, which lists partitions per subtopology.
template <class TaskIds>
TaskSet tasks_in(const TaskIds& entries) {
  TaskSet tasks;
  for (const auto& entry : entries)
    for (const int32_t partition : entry.partitions) tasks.insert({entry.subtopology_id, partition});
  return tasks;
}

// Converts `tasks`, a TaskSet or a map keyed by task, to the wire format. `entries` must be empty.
template <class TaskIds, class Set>
void put_tasks(TaskIds& entries, const Set& tasks) {
  for (const auto& entry : tasks) {
    const auto& [subtopology, partition] = task_of(entry);
    if (entries.empty() || entries.back().subtopology_id != subtopology)
      entries.emplace_back().subtopology_id = subtopology;
    entries.back().partitions.push_back(partition);
  }
}

}  // namespace moldau::groups
