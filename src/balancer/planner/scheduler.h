// Scheduler: decides which moves of a plan to start, cancel or finish, given the latest model of the cluster. Pure; the
// Executor sends the requests.
//
// A move is an ordinary reassignment (KIP-455): the old replicas leave only once the new ones are in the ISR. A stale
// model or a crashed balancer can therefore waste work, but cannot lose a replica.
#pragma once

#include <deque>
#include <map>

#include "balancer/planner/plan.h"

namespace moldau::balancer {

struct Actions {
  std::vector<Move> starts;
  std::vector<PartitionId> cancellations;
  std::vector<PartitionId> elections;
  std::vector<PartitionId> completed;
  std::vector<std::pair<PartitionId, Problem>> abandoned;
  std::optional<Problem> pause;  // why nothing starts, except with Goals::only_urgent
  std::optional<Problem> stall;  // the active moves are not getting closer to completion
};

class Scheduler {
 public:
  // Replaces the moves that have not started.
  void set_pending(const std::vector<Move>& moves) { pending_.assign(moves.begin(), moves.end()); }
  // Like set_pending(). If any urgent move is then pending or in progress, the other moves are canceled where that is
  // safe, and not repeated: they would compete for the slots and the throttle.
  void preempt(const ClusterModel& model, const Goals& goals, const std::vector<Move>& urgent_moves);
  // Takes over everything that is moving, as the successor of a balancer that has crashed.
  void adopt(const ClusterModel& model, int64_t now_ms);

  // At most `max_moves` moves copy data at a time. No ordinary copy starts while an urgent one runs.
  [[nodiscard]] Actions advance(const ClusterModel& model, const Goals& goals, size_t max_moves, int64_t now_ms);
  // The controller's response to a start. Without either call, the move is retried unless it turns out to be running.
  void record_accepted(const PartitionId& partition) { active_.at(partition).is_accepted = true; }
  void record_rejected(const PartitionId& partition) { active_.erase(partition); }

  [[nodiscard]] std::vector<Move> active_moves() const;
  [[nodiscard]] size_t remaining_moves() const { return pending_.size() + active_.size(); }
  [[nodiscard]] int64_t remaining_bytes(const ClusterModel& model) const;

 private:
  struct Active {
    Move move;
    int64_t last_seen_ms = 0;  // when the move was started, or last seen in progress
    bool is_accepted = false;
    bool is_preempted = false;
    std::optional<int64_t> lagging_since_ms;  // since when an original replica has been out of sync
  };

  // Returns false if the move is no longer active.
  bool monitor(Active& active, const ClusterModel& model, const Goals& goals, int64_t now_ms, Actions& actions);
  void start_moves(const ClusterModel& model, const Goals& goals, size_t max_moves, int64_t now_ms, Actions& actions);
  [[nodiscard]] std::map<int32_t, int64_t> incoming_bytes(const ClusterModel& model) const;  // by broker
  [[nodiscard]] bool has_urgent_move() const;                                                // in progress
  void detect_stall(const ClusterModel& model, int64_t now_ms, Actions& actions);

  std::deque<Move> pending_;
  std::map<PartitionId, Active> active_;
  int64_t least_remaining_bytes_ = 0;
  int64_t last_progress_ms_ = 0;
};

// Whether the partition is being reassigned, and canceling that would discard no in-sync replica that it needs.
[[nodiscard]] bool can_cancel(const Partition& partition);

}  // namespace moldau::balancer
