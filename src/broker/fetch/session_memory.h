// Memory accounting for the fetch sessions or share sessions of one shard. A session can outlive its cache entry while
// a request uses it, so each session tracks its own usage.
#pragma once

#include <cstddef>
#include <memory>

#include "runtime/memory_plan.h"
#include "runtime/semaphore.h"

namespace moldau::broker {

struct SessionMemory {
  size_t limit_bytes = SIZE_MAX;
  size_t max_session_bytes = SIZE_MAX;  // bounds the cost of a request, which may visit the whole session

  [[nodiscard]] static SessionMemory of(const runtime::MemoryPlan& plan) {
    return {.limit_bytes = plan.sessions_bytes, .max_session_bytes = plan.max_request_weight_bytes};
  }
};

struct SessionBudget {
  explicit SessionBudget(SessionMemory limits)
      : bytes(limits.limit_bytes), max_session_bytes(limits.max_session_bytes) {}

  runtime::Semaphore bytes;
  size_t max_session_bytes;
};

// One session's part of a SessionBudget.
class SessionMemoryCharge {
 public:
  explicit SessionMemoryCharge(std::shared_ptr<SessionBudget> budget) : budget_(std::move(budget)) {}

  // Returns false, with no effect, if a limit would be exceeded.
  [[nodiscard]] bool grow(size_t bytes) {
    if (units_.count() + bytes > budget_->max_session_bytes || !budget_->bytes.has_room(bytes)) return false;
    units_.grow(bytes);
    return true;
  }
  void shrink(size_t bytes) { units_.shrink(bytes); }

 private:
  std::shared_ptr<SessionBudget> budget_;
  runtime::Semaphore::Units units_ = budget_->bytes.consume(0);
};

}  // namespace moldau::broker
