// State shared by the schedules of one shard, and the error type of their operations.
#pragma once

#include <atomic>
#include <string>

#include "coordinators/group_coordinators.h"
#include "coordinators/peer_connections.h"
#include "coordinators/share_coordinators.h"
#include "replicas/replicas.h"
#include "runtime/signal.h"

namespace moldau::schedules {

struct ScheduleError {
  std::string message;  // shown to operators
  protocol::ErrorCode code = protocol::ErrorCode::none;
  bool is_outcome_unknown = false;  // appends only: the batch may have been written, or may still be
};
template <class Value = void>
using AsyncResult = runtime::task<result<Value, ScheduleError>>;

// Limits the bytes of requests and responses that are in flight.
class TransferBudget {
 public:
  class Reservation {
   public:
    Reservation(TransferBudget& budget, size_t bytes) : budget_(&budget), bytes_(bytes) { budget.used_bytes_ += bytes; }
    Reservation(Reservation&& other) noexcept : budget_(other.budget_), bytes_(std::exchange(other.bytes_, 0)) {}
    ~Reservation() {
      budget_->used_bytes_ -= bytes_;
      if (bytes_ > 0) budget_->released_.notify_all();
    }

   private:
    TransferBudget* budget_;
    size_t bytes_;
  };

  // Waits until usage is below the limit. The caller must not hold a reservation while waiting, or it could deadlock.
  [[nodiscard]] runtime::task<void> wait_for_capacity() {
    while (used_bytes_ >= 8 << 20) co_await released_.wait();
  }

 private:
  size_t used_bytes_ = 0;
  runtime::Signal released_;
};

struct ScheduleContext {
  replicas::ReplicaShard& shard;
  coordinators::PeerConnections& peers;
  coordinators::GroupCoordinators& groups;
  coordinators::ShareCoordinators& shares;
  const coordinators::CreateTopic& create_topic;
  std::atomic<size_t>& pending_bytes;  // memory used to track pending records, across the whole node
  runtime::Mutex read_mutex{};         // held while decompressed records are in memory
  TransferBudget transfer_budget{};
  bool is_creating_journal = false;

  // Runs `work` off the shard if `is_expensive`, and inline otherwise.
  template <class Work>
  [[nodiscard]] runtime::task<void> run_maybe_off_shard(bool is_expensive, Work work) const {
    if (is_expensive) return shard.replicas.environment.run_off_shard(std::move(work));
    work();
    return runtime::ready();
  }
};

}  // namespace moldau::schedules
