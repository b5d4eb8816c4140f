// Rounds: paces a task that works in rounds, and lets others ask for a round and wait for it. Used on one shard.
#pragma once

#include "runtime/signal.h"
#include "runtime/task.h"

namespace moldau::mirrors {

class Rounds {
 public:
  // For the task. Waits until the deadline or a request; returns false once stopped. Call end() after each round.
  [[nodiscard]] runtime::task<bool> begin(int64_t deadline_us) {
    while (!is_stopped_ && !is_requested_ && runtime::Shard::current().now_us() < deadline_us)
      (void)co_await changed_.wait_until(deadline_us);
    is_requested_ = false;
    ++begun_;
    co_return !is_stopped_;
  }
  void end() {
    ended_ = begun_;
    changed_.notify_all();
  }

  void request() {
    if (!std::exchange(is_requested_, true)) changed_.notify_all();
  }
  // Whether a round that began after this call has ended by the deadline.
  [[nodiscard]] runtime::task<bool> request_and_wait(int64_t deadline_us) {
    const uint64_t round = begun_ + 1;
    request();
    while (!is_stopped_ && ended_ < round && runtime::Shard::current().now_us() < deadline_us)
      (void)co_await changed_.wait_until(deadline_us);
    co_return !is_stopped_ && ended_ >= round;
  }
  void stop() {
    is_stopped_ = true;
    changed_.notify_all();
  }

 private:
  runtime::Signal changed_;
  uint64_t begun_ = 0;
  uint64_t ended_ = 0;
  bool is_requested_ = false;
  bool is_stopped_ = false;
};

}  // namespace moldau::mirrors
