// StopToken: tells the tasks of one shard to end, and interrupts their sleeps. Every Scope is one.
#pragma once

#include "runtime/signal.h"

namespace moldau::runtime {

class StopToken {
 public:
  void request_stop() {
    is_stopping_ = true;
    stop_requested_.notify_all();
  }
  [[nodiscard]] bool is_stopping() const { return is_stopping_; }

  // Both return false, early, if a stop has been requested.
  task<bool> sleep_until(int64_t deadline_us) {
    if (!is_stopping_) (void)co_await stop_requested_.wait_until(deadline_us);
    co_return !is_stopping_;
  }
  task<bool> sleep_ms(int64_t duration_ms) { return sleep_until(Shard::current().now_us() + duration_ms * 1000); }

 private:
  bool is_stopping_ = false;
  Signal stop_requested_;
};

}  // namespace moldau::runtime
