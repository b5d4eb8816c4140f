// PeriodicWork: runs jobs of one shard at regular intervals until stopped.
//
// Each job has its own loop, so a slow job delays only its own next run.
#pragma once

#include "runtime/scope.h"

namespace moldau::runtime {

class PeriodicWork {
 public:
  // Awaits `work()` every `interval_ms`, after an initial delay of one interval. An interval of 0 (or one that would
  // overflow the clock) disables the job.
  template <class Work>
  void every(int64_t interval_ms, Work work) {
    loops_.spawn(repeat(interval_ms, std::move(work)));
  }

  // For a job that can take long.
  [[nodiscard]] const StopToken& stop_token() const { return loops_; }
  // Stops all jobs; returns when none is running.
  [[nodiscard]] task<void> stop() { return loops_.stop(); }

 private:
  template <class Work>
  task<void> repeat(int64_t interval_ms, Work work) {
    if (interval_ms <= 0 || interval_ms > INT64_MAX / 2000) co_return;
    while (co_await loops_.sleep_ms(interval_ms)) co_await work();
  }

  Scope loops_;
};

}  // namespace moldau::runtime
