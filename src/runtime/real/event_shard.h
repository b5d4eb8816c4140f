// EventShard: a shard with an epoll set, a run queue and timers. One EventLoop at a time runs it.
//
// Descriptors are registered once, edge-triggered. An event loop iteration records all events before it runs any job,
// so a job may close a descriptor that has a pending event.
//
// Operations that complete immediately do not return control to the event loop. Code that may repeat such operations
// indefinitely (a socket with a fast peer) must check is_time_slice_expired() and yield, so that one connection cannot
// monopolize the shard.
#pragma once

#include <sys/epoll.h>

#include <atomic>
#include <memory>
#include <mutex>
#include <vector>

#include "base/bytes.h"
#include "runtime/real/descriptor.h"
#include "runtime/real/io_pool.h"
#include "runtime/shard.h"
#include "runtime/timer_heap.h"

namespace moldau::runtime::real {

// The owner of a descriptor in a shard's epoll set.
class Pollable {
 public:
  virtual ~Pollable() = default;
  // `events` holds EPOLL* bits. Must only record the events and queue the waiting coroutines, never run them.
  virtual void on_events(uint32_t events) = 0;
};

// A system call on a disk that normally returns at once. The event loop runs it between jobs, where another thread can
// take over if it blocks (loop_threads.h).
struct DiskCall : AwaitedWork {
  DiskThreads* disk = nullptr;
};

class EventShard final : public Shard {
 public:
  explicit EventShard(int index);

  void post(Job job) override;
  void resume_soon(std::coroutine_handle<> coroutine) override { ready_.push_back({coroutine, {}}); }
  [[nodiscard]] int64_t now_us() const override { return now_us_; }
  [[nodiscard]] int64_t read_clock_us() const override;
  TimerId call_at(int64_t deadline_us, Job job) override { return timers_.add(deadline_us, std::move(job)); }
  void cancel(TimerId timer) override { timers_.cancel(timer); }

  // Runs `call` at the end of the current round, and resumes its caller.
  void submit(DiskCall& call) {
    call.next = nullptr;
    (first_call_ == nullptr ? first_call_ : last_call_->next) = &call;
    last_call_ = &call;
  }

  // Makes the shard's loop exit once no work is ready. Thread-safe.
  void stop();

  // Registers a descriptor, edge-triggered, until it is closed or unwatch() is called. Returns false and sets errno on
  // error.
  [[nodiscard]] bool watch(int descriptor, uint32_t events, Pollable& pollable);
  void unwatch(int descriptor);

  // Whether the current event loop iteration has used up its time slice.
  [[nodiscard]] bool is_time_slice_expired(int64_t slice_us = time_slice_us) const {
    return read_clock_us() - now_us_ >= slice_us;
  }
  static constexpr int64_t time_slice_us = 1000;
  // A shorter time slice that bounds both long sends, which would otherwise continue as long as the peer keeps reading,
  // and the interval between epoll calls. A new event waits at most slightly longer than this.
  static constexpr int64_t send_time_slice_us = 100;

  // A scratch buffer shared by all tasks on the shard. Never use it across a suspension point.
  static constexpr size_t scratch_size_bytes = 256 * 1024;
  [[nodiscard]] MutableByteView scratch();

 private:
  friend class EventLoop;

  struct Ready {
    std::coroutine_handle<> coroutine;  // if null, run `job`
    Job job;
  };

  void drain_posted();
  void run_timers();
  void run_ready_jobs();
  void resume(std::coroutine_handle<> coroutine);
  [[nodiscard]] bool has_work() const { return !ready_.empty() || first_call_ != nullptr; }

  Descriptor epoll_;
  Descriptor wakeup_fd_;
  int64_t now_us_;
  bool stopping_ = false;
  TimerHeap timers_;
  std::vector<Ready> ready_;
  std::vector<Ready> running_;
  IoPool::Work* first_call_ = nullptr;  // a queue of DiskCalls
  IoPool::Work* last_call_ = nullptr;
  std::unique_ptr<std::byte[]> scratch_;

  // Shared with other threads, so kept on a separate cache line.
  alignas(64) std::mutex posted_mutex_;
  std::vector<Job> posted_;  // guarded by posted_mutex_
  std::atomic<bool> has_posted_{false};
  std::atomic<bool> asleep_{false};
  alignas(64) std::vector<Job> drained_;
};

}  // namespace moldau::runtime::real
