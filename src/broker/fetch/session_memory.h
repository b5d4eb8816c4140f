// Memory accounting for the fetch sessions or share sessions of one shard. A session can outlive its cache entry while
// a request uses it, so each session tracks its own usage.
#pragma once

#include <cstddef>
#include <memory>

#include "runtime/memory_plan.h"

namespace moldau::broker {

struct SessionMemory {
  size_t limit_bytes = SIZE_MAX;
  size_t max_session_bytes = SIZE_MAX;  // bounds the cost of a request, which may visit the whole session
  size_t used_bytes = 0;

  [[nodiscard]] static SessionMemory of(const runtime::MemoryPlan& plan) {
    return {.limit_bytes = plan.sessions_bytes, .max_session_bytes = plan.max_request_weight_bytes};
  }
};

// One session's charge against a SessionMemory.
class SessionMemoryCharge {
 public:
  explicit SessionMemoryCharge(std::shared_ptr<SessionMemory> memory) : memory_(std::move(memory)) {}
  ~SessionMemoryCharge() { shrink(bytes_); }
  SessionMemoryCharge(const SessionMemoryCharge&) = delete;
  SessionMemoryCharge& operator=(const SessionMemoryCharge&) = delete;

  // Returns false, with no effect, if a limit would be exceeded.
  [[nodiscard]] bool grow(size_t bytes) {
    if (bytes_ + bytes > memory_->max_session_bytes || memory_->used_bytes + bytes > memory_->limit_bytes) return false;
    bytes_ += bytes;
    memory_->used_bytes += bytes;
    return true;
  }
  void shrink(size_t bytes) {
    bytes_ -= bytes;
    memory_->used_bytes -= bytes;
  }

 private:
  std::shared_ptr<SessionMemory> memory_;
  size_t bytes_ = 0;
};

}  // namespace moldau::broker
