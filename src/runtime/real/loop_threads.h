// LoopThreads: runs event loops, and gives a loop to another thread if its own is blocked in a write to a disk.
//
// A buffered write usually takes a microsecond, so an event loop performs it itself, between jobs. If the disk hangs,
// that call does not return, and cannot be interrupted. A watchdog thread notices, and a spare thread continues the
// loop. The blocked thread touches the loop no more: it delivers its result like an I/O thread, and becomes a spare.
// See docs/internals/shards.md.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

#include "runtime/real/event_loop.h"

namespace moldau::runtime::real {

class LoopThreads {
 public:
  // A write is taken for blocked after one to two of these.
  static constexpr std::chrono::milliseconds tick{250};

  // `main` runs `loop`. It returns true when the loop has ended, and false as soon as run_iteration() does; it is then
  // called again on another thread. Add all loops before run().
  void add(EventLoop& loop, std::function<bool()> main);
  // Runs the first loop on the calling thread, and each other one on a new thread. Returns when all have ended.
  void run();

  // Called by a loop before each write.
  void arm() {
    if (!is_armed_) wake_watchdog();
  }

 private:
  struct Loop {
    EventLoop& loop;
    std::function<bool()> main;
    uint64_t seen_calls = 0;  // used by the watchdog only
  };

  void work(Loop* loop);
  void wake_watchdog();
  void watch();
  [[nodiscard]] bool check_loops();

  std::deque<Loop> loops_;
  std::atomic<bool> is_armed_{false};  // the watchdog is ticking
  std::mutex mutex_;                   // guards the following
  std::condition_variable changed_;
  std::vector<Loop*> unattended_;
  size_t ended_count_ = 0;
  size_t spare_count_ = 0;
  std::vector<std::thread> threads_;
  bool has_watchdog_ = false;
};

}  // namespace moldau::runtime::real
