// EventLoop: runs a thread's primary shard, plus any number of attached shards.
//
// Each iteration runs expired timers, followed by rounds in which every shard runs its ready and posted jobs. Between
// iterations, the thread waits on the primary shard's epoll set, in which the epoll sets of the attached shards are
// nested. As a result, an idle loop uses no CPU, messages between shards on the same loop need no system call, and a
// shard can migrate to another loop without re-registering its connections.
//
// Not thread-safe, except where noted.
#pragma once

#include <atomic>
#include <list>
#include <vector>

#include "runtime/real/event_shard.h"

namespace moldau::runtime::real {

class LoopThreads;

class EventLoop {
 public:
  explicit EventLoop(EventShard& primary) : primary_(primary), shards_{&primary} {}

  // Adds a shard to this loop. No other loop may be running the shard. Returns false if epoll_ctl fails.
  [[nodiscard]] bool attach(EventShard& shard);
  void detach(EventShard& shard);

  // Waits until there is work, but not beyond `deadline_us`, and runs one iteration. Returns false if another thread
  // has taken over the loop meanwhile; the caller must then leave the loop and its shards alone.
  [[nodiscard]] bool run_iteration(int64_t deadline_us = INT64_MAX);
  // Whether the primary shard has been stopped and has no work left.
  [[nodiscard]] bool is_stopped() const;
  // The monotonic time at which the last iteration ended.
  [[nodiscard]] int64_t now_us() const { return now_us_; }
  // Total duration of all iterations so far, including the current iteration. Thread-safe.
  [[nodiscard]] int64_t busy_us(int64_t now_us) const;

  void set_threads(LoopThreads& threads) { threads_ = &threads; }
  // Counts the beginnings and ends of disk calls, so it is odd during one. Thread-safe.
  [[nodiscard]] uint64_t disk_calls() const { return disk_calls_; }
  // If disk_calls() is still `calls` and odd, dismisses the loop's thread and returns true. Thread-safe.
  [[nodiscard]] bool take_from_blocked_thread(uint64_t calls);

 private:
  struct AttachedShard final : Pollable {
    explicit AttachedShard(EventShard& attached) : shard(attached) {}
    void on_events(uint32_t events) override;
    EventShard& shard;
  };

  void wait(int64_t deadline_us);
  enum class Round : uint8_t { idle, busy, taken_over };
  [[nodiscard]] Round run_round();
  [[nodiscard]] bool run_disk_calls(EventShard& shard);
  void report_long_iteration(int64_t duration_us);

  EventShard& primary_;
  std::vector<EventShard*> shards_;  // `primary_` and the attached shards
  std::list<AttachedShard> attached_;
  int64_t now_us_ = monotonic_us();
  // Between iterations, this is the total busy time. During an iteration, it is that total minus the iteration's start
  // time; the result is negative, so busy_us() can tell the two cases apart with one atomic load.
  std::atomic<int64_t> busy_us_{0};
  LoopThreads* threads_ = nullptr;
  std::atomic<uint64_t> disk_calls_{0};
  std::atomic<DiskThreads*> called_disk_{nullptr};
  int64_t next_warning_us_ = 0;
  uint64_t long_iterations_ = 0;
};

}  // namespace moldau::runtime::real
