#include "balancer/planner/scheduler.h"

#include <fmt/format.h>

#include <utility>

namespace moldau::balancer {

namespace {

constexpr int64_t metadata_delay_ms = 10'000;  // how long a broker's metadata may lag the controller's
constexpr int64_t stall_timeout_ms = 60'000;
constexpr int64_t catch_up_timeout_ms = 30'000;  // for a replica that shares the throttle with a move
constexpr size_t max_leader_moves = 100;         // at a time

bool has_same_brokers(const BrokerIds& a, const BrokerIds& b) { return a.size() == b.size() && without(a, b).empty(); }

const Disk* find_destination(const ClusterModel& model, const Move::Directory& directory) {
  const Broker* broker = model.find(directory.broker);
  if (broker == nullptr) return nullptr;
  const auto disk = std::ranges::find(broker->disks, directory.path, &Disk::path);
  return disk == broker->disks.end() ? nullptr : &*disk;
}

// Whether a new replica's broker is down, or its disk has failed or become full.
bool has_lost_destination(const ClusterModel& model, const Goals& goals, const Move& move) {
  return std::ranges::any_of(move.directories, [&](const Move::Directory& directory) {
    const Broker* broker = model.find(directory.broker);
    if (broker != nullptr && broker->state == Broker::State::unresponsive) return false;
    if (!contains(move.from, directory.broker) && contains(model.find(move.partition)->offline, directory.broker))
      return true;
    if (directory.path.empty()) return broker == nullptr || broker->state == Broker::State::down;
    const Disk* disk = find_destination(model, directory);
    return disk == nullptr || disk->headroom_bytes(goals.max_disk_percent) < 0;
  });
}

// Whether one of the original replicas is running, but out of sync. The leader's throttle applies to it too (KIP-73),
// so it may never catch up.
bool has_throttled_follower(const Partition& partition) {
  return !partition.adding.empty() && std::ranges::any_of(partition.replicas, [&](int32_t broker) {
    return !contains(partition.isr, broker) && !contains(partition.adding, broker) &&
           !contains(partition.offline, broker) && partition.find_log(broker) != nullptr;
  });
}

// Returns a broker that has not moved its replica to the requested log directory, or is not known to have.
const Broker* find_unmoved_replica(const ClusterModel& model, const Partition& partition, const Move& move) {
  for (const Move::Directory& directory : move.directories) {
    if (!contains(move.from, directory.broker)) continue;
    const Broker* broker = model.find(directory.broker);
    const ReplicaLog* log = partition.find_log(directory.broker);
    if (log == nullptr || broker->disks[log->disk].path != directory.path) return broker;
  }
  return nullptr;
}

// Partitions grow while the plan runs, so a move may use half of the margin that the planner has left.
bool fits(const ClusterModel& model, const Goals& goals, const Move& move, std::map<int32_t, int64_t> incoming_bytes) {
  return std::ranges::all_of(move.directories, [&](const Move::Directory& directory) {
    const Disk* disk = find_destination(model, directory);
    return disk != nullptr && !disk->is_cordoned &&
           disk->headroom_bytes((goals.target_disk_percent() + goals.max_disk_percent) / 2) >=
               incoming_bytes[directory.broker] + model.find(move.partition)->size_bytes;
  });
}

Problem conflict_over(const PartitionId& partition) {
  return {fmt::format("{} was reassigned or recreated, or its move was canceled", partition.name()),
          "Balance again when no other tool is changing partitions"};
}

Problem failed_copy(const PartitionId& partition, int32_t broker) {
  return {
      fmt::format("the move of {} to another log directory has failed or was canceled", partition.name()),
      fmt::format("The log of broker {} names a failure, such as a full disk. Fix that, and balance again", broker)};
}

}  // namespace

bool can_cancel(const Partition& partition) {
  const BrokerIds out_of_sync = without(partition.replicas, partition.isr);
  return partition.is_reassigning() && partition.leader >= 0 &&
         (without(partition.adding, out_of_sync).empty() || without(out_of_sync, partition.adding).empty());
}

void Scheduler::adopt(const ClusterModel& model, int64_t now_ms) {
  for (const Partition& partition : model.partitions) {
    if (!partition.is_moving()) continue;
    Move move{partition.id, without(partition.replicas, partition.adding),
              without(partition.replicas, partition.removing)};
    for (const int32_t broker : move.to) {
      const bool is_new = contains(partition.adding, broker);
      const ReplicaLog* log = partition.find_log(broker, !is_new);
      if (!is_new && log == nullptr) continue;
      move.directories.push_back({broker, log == nullptr ? "" : model.find(broker)->disks[log->disk].path});
      move.bytes += partition.size_bytes;
    }
    active_[partition.id] = {std::move(move), now_ms, true};
  }
  last_progress_ms_ = now_ms;
  least_remaining_bytes_ = INT64_MAX;
}

void Scheduler::preempt(const ClusterModel& model, const Goals& goals, const std::vector<Move>& urgent_moves) {
  pending_.clear();
  for (const bool must_wait : {false, true})
    for (const Move& move : urgent_moves)
      if (active_.contains(move.partition) == must_wait) pending_.push_back(move);
  for (auto& [id, active] : active_)
    if (const Partition* partition = model.find(id))
      active.move.is_urgent = is_moving_urgently(model, goals, *partition);
  const bool has_urgent_work = !pending_.empty() || has_urgent_move();
  for (auto& [id, active] : active_)
    active.is_preempted = !active.move.is_urgent && (active.is_preempted || has_urgent_work);
}

bool Scheduler::has_urgent_move() const {
  return std::ranges::any_of(active_, [](const auto& entry) { return entry.second.move.is_urgent; });
}

Actions Scheduler::advance(const ClusterModel& model, const Goals& goals, size_t max_moves, int64_t now_ms) {
  Actions actions{.pause = find_health_problem(model, goals)};
  for (auto entry = active_.begin(); entry != active_.end();)
    entry = monitor(entry->second, model, goals, now_ms, actions) ? std::next(entry) : active_.erase(entry);
  bool may_start = !actions.pause || goals.only_urgent;
  for (const Partition& partition : model.partitions) {
    if (!partition.is_copying() || active_.contains(partition.id)) continue;
    may_start = false;
    // Whoever started it, a reassignment to a lost broker or disk never completes, and would block all repairs.
    const bool is_doomed = std::ranges::any_of(partition.adding, [&](int32_t id) {
      return (model.find(id)->state == Broker::State::down || contains(partition.offline, id)) &&
             goals.must_replace(partition.id, id);
    });
    if (is_doomed && can_cancel(partition)) actions.cancellations.push_back(partition.id);
    if (!actions.pause)
      actions.pause = {fmt::format("another tool is moving {}", partition.id.name()),
                       "Wait until it has finished (moldau cluster reassign --list), or stop it (--cancel)"};
  }
  if (may_start) start_moves(model, goals, max_moves, now_ms, actions);
  detect_stall(model, now_ms, actions);
  return actions;
}

bool Scheduler::monitor(Active& active, const ClusterModel& model, const Goals& goals, int64_t now_ms,
                        Actions& actions) {
  const Move& move = active.move;
  const Partition* partition = model.find(move.partition);
  if (partition == nullptr) return false;  // the topic was deleted
  const bool has_target = without(partition->replicas, partition->removing) == move.to;
  const bool is_overdue = now_ms - active.last_seen_ms >= metadata_delay_ms;
  if (has_target && partition->is_moving()) {
    active.last_seen_ms = now_ms;
    if (move.is_urgent || !has_throttled_follower(*partition))
      active.lagging_since_ms.reset();
    else if (!active.lagging_since_ms)
      active.lagging_since_ms = now_ms;
    const bool starves_follower = now_ms - active.lagging_since_ms.value_or(now_ms) >= catch_up_timeout_ms;
    const bool is_cancelable = can_cancel(*partition) || !partition->is_reassigning();
    if (is_cancelable && (active.is_preempted || starves_follower || has_lost_destination(model, goals, move))) {
      actions.cancellations.push_back(move.partition);
      active.is_accepted = active.is_preempted;  // otherwise it is repeated
    }
    return true;
  }
  const Broker* unmoved = has_target ? find_unmoved_replica(model, *partition, move) : nullptr;
  if (unmoved != nullptr && unmoved->state != Broker::State::running) {  // its future logs are unknown
    active.last_seen_ms = now_ms;
    return !contains(goals.drained_brokers, unmoved->id);
  }
  if (has_target && unmoved == nullptr) {
    const bool needs_election =
        partition->leader != move.to.front() && contains(partition->isr, move.to.front()) && !is_overdue;
    (needs_election ? actions.elections : actions.completed).push_back(move.partition);
    return needs_election;
  }
  if (active.is_preempted)
    return !is_overdue && !(active.is_accepted && has_same_brokers(partition->replicas, move.from));
  if (!is_overdue) return true;
  if (active.is_accepted)
    actions.abandoned.emplace_back(
        move.partition, unmoved != nullptr ? failed_copy(move.partition, unmoved->id) : conflict_over(move.partition));
  else
    pending_.push_front(move);
  return false;
}

void Scheduler::start_moves(const ClusterModel& model, const Goals& goals, size_t max_moves, int64_t now_ms,
                            Actions& actions) {
  size_t copying = 0;
  size_t electing = 0;
  for (const auto& [id, active] : active_)
    if (model.find(id)->leader >= 0) ++(active.move.copies_data() ? copying : electing);  // the others may never end
  for (; !pending_.empty(); pending_.pop_front()) {
    const Move& move = pending_.front();
    const Partition* partition = model.find(move.partition);
    if (partition == nullptr) continue;
    if (active_.contains(move.partition) || (move.copies_data() && !move.is_urgent && has_urgent_move())) return;
    if (!has_same_brokers(partition->replicas, move.from)) {
      actions.abandoned.emplace_back(move.partition, conflict_over(move.partition));
      continue;
    }
    for (const int32_t id : move.to)  // a repair does not wait, but is abandoned below and planned again
      if (const Broker* broker = model.find(id);
          !goals.only_urgent && broker != nullptr && broker->state == Broker::State::down && !contains(move.from, id)) {
        actions.pause = {fmt::format("broker {} is down", id), "Start it, unless the next plan should leave it out"};
        return;
      }
    if (!fits(model, goals, move, {})) {
      actions.abandoned.emplace_back(
          move.partition, Problem{fmt::format("a destination of {} is now offline, cordoned or short of disk space",
                                              move.partition.name()),
                                  "Check moldau cluster brokers, and balance again for a new plan"});
      continue;
    }
    if (move.copies_data() ? copying >= max_moves : electing >= max_leader_moves) return;
    // Counted per broker, because its log directories may share a file system.
    if (!fits(model, goals, move, incoming_bytes(model))) return;
    ++(move.copies_data() ? copying : electing);
    active_[move.partition] = {move, now_ms};
    actions.starts.push_back(move);
  }
}

void Scheduler::detect_stall(const ClusterModel& model, int64_t now_ms, Actions& actions) {
  const int64_t remaining = remaining_bytes(model);
  if (active_.empty() || !actions.starts.empty() || remaining < least_remaining_bytes_) {
    least_remaining_bytes_ = remaining;
    last_progress_ms_ = now_ms;
  } else if (now_ms - last_progress_ms_ >= stall_timeout_ms) {
    actions.stall = {fmt::format("the move of {} is making no progress", active_.begin()->first.name()),
                     "Raise the throttle above the replication traffic of the moving partitions, or run moldau doctor"};
  }
}

std::map<int32_t, int64_t> Scheduler::incoming_bytes(const ClusterModel& model) const {
  std::map<int32_t, int64_t> bytes;
  for (const auto& [id, active] : active_)
    if (const Partition* partition = model.find(id))
      for (const Move::Directory& directory : active.move.directories)
        bytes[directory.broker] +=
            partition->missing_bytes(directory.broker, contains(active.move.from, directory.broker));
  return bytes;
}

int64_t Scheduler::remaining_bytes(const ClusterModel& model) const {
  int64_t total = 0;
  for (const Move& move : pending_) total += move.bytes;
  for (const auto& [broker, bytes] : incoming_bytes(model)) total += bytes;
  return total;
}

std::vector<Move> Scheduler::active_moves() const {
  std::vector<Move> moves;
  for (const auto& [id, active] : active_) moves.push_back(active.move);
  return moves;
}

}  // namespace moldau::balancer
