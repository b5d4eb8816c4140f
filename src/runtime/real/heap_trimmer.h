// HeapTrimmer: returns free heap memory to the kernel.
//
// glibc gives each thread a malloc arena, and keeps up to 64 MiB of freed memory at the end of each (mallopt(3)). That
// saves page faults while large buffers come and go. But without trimming, a node would never shrink after a burst,
// such as a replica catching up. Start at most one per process, on shard 0.
#pragma once

#include <cstddef>

#include "runtime/environment.h"
#include "runtime/scope.h"
#include "runtime/signal.h"

namespace moldau::runtime::real {

// The resident set size excluding mapped files (proc(5)); SIZE_MAX if unknown.
[[nodiscard]] size_t resident_bytes();

// Returns the free end of the calling thread's arena, which no other thread can do. Call it before a thread that has
// run a shard is parked. Does nothing unless a HeapTrimmer has been started.
void trim_end_of_own_arena();

class HeapTrimmer {
 public:
  explicit HeapTrimmer(Environment& environment) : environment_(environment) {}

  // Trims every `interval_ms`, or less often if that would take over 0.05 % of the time. With a small memory limit,
  // large blocks are also returned as soon as they are freed.
  void start(int64_t interval_ms);
  [[nodiscard]] task<void> stop();

 private:
  task<void> run(int64_t interval_ms);
  task<int64_t> trim();

  Environment& environment_;
  bool is_stopping_ = false;
  Signal stopping_;
  Scope loop_;
};

}  // namespace moldau::runtime::real
