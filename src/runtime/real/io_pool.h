// IoPool: a few threads for operations that would block a shard: cold reads, flushes, heavy computation.
//
// `co_await on_io_thread(pool, f)` runs `f` on a pool thread, then resumes on the caller's shard with the result. `f`
// lives in the caller's coroutine frame and may use the caller's data.
//
// Threads start on demand, and work goes to the thread that became idle last. A pool therefore uses only as many
// threads as it has concurrent jobs. This bounds its memory: glibc gives each thread its own malloc arena, which
// retains the buffers that the thread has freed.
#pragma once

#include <atomic>
#include <condition_variable>
#include <coroutine>
#include <list>
#include <mutex>
#include <optional>
#include <thread>
#include <type_traits>
#include <vector>

#include "runtime/shard.h"

namespace moldau::runtime::real {

enum class Priority : uint8_t { normal, low };

// Makes the calling thread yield the CPU to the shards. Threads that it starts inherit this.
void lower_thread_priority();

class IoPool {
 public:
  explicit IoPool(int max_threads, Priority priority = Priority::normal);
  ~IoPool();

  struct Work {
    void (*run)(Work&) = nullptr;
    // Called after `run`, once the thread is available for the next job. Must not block, and may destroy the Work.
    void (*complete)(Work&) = nullptr;
    Work* next = nullptr;
  };
  // `work` must stay valid until a pool thread has called its `complete`.
  void submit(Work& work);
  // Completes all submitted work, then joins the threads.
  void stop();
  // How long the oldest running job has been running, and for how long jobs have run without any completing.
  [[nodiscard]] int64_t oldest_job_us();
  [[nodiscard]] int64_t without_progress_us();

 private:
  struct Worker {
    Work* work = nullptr;  // null while the worker is in idle_workers_
    int64_t started_us = 0;
    std::condition_variable wakeup;
    std::thread thread;
  };
  void worker_loop(Worker& worker);

  const size_t max_threads_;
  const Priority priority_;
  std::mutex mutex_;
  std::list<Worker> workers_;
  std::vector<Worker*> idle_workers_;  // a stack
  Work* first_queued_ = nullptr;       // work is queued only while all threads are busy
  Work* last_queued_ = nullptr;
  int64_t last_completion_us_ = 0;
  bool stopping_ = false;
};

// CLOCK_MONOTONIC in microseconds.
[[nodiscard]] int64_t monotonic_us();

// The threads of a file system. Flushes have their own, so that fsync on a slow disk does not delay reads. They have
// more of them, because the kernel merges concurrent flushes.
struct DiskThreads {
  explicit DiskThreads(int max_threads, Priority priority = Priority::normal)
      : quick(max_threads, priority), flush(4 * max_threads, priority), write_through(1, priority) {}
  void stop() {
    quick.stop();
    flush.stop();
    write_through.stop();
  }

  // Brackets a call that blocks a thread other than these.
  void begin_blocked_call() {
    if (blocked_calls <= 0) blocked_since_us = monotonic_us();
    ++blocked_calls;
  }
  void end_blocked_call() { --blocked_calls; }

  IoPool quick;
  IoPool flush;
  IoPool write_through;
  bool is_isolated = false;  // see FileSystem::isolate()
  std::atomic<int> blocked_calls{0};
  std::atomic<int64_t> blocked_since_us{0};
};

// A job that a coroutine waits for. Its completion resumes the coroutine on its shard.
struct AwaitedWork : IoPool::Work {
  void await_from(std::coroutine_handle<> coroutine) {
    caller = coroutine;
    caller_shard = &Shard::current();
    complete = [](IoPool::Work& work) {
      auto& self = static_cast<AwaitedWork&>(work);
      // Do not touch `self` after posting: the coroutine may resume and destroy the frame that holds this awaiter.
      self.caller_shard->post([handle = self.caller] { handle.resume(); });
    };
  }

  Shard* caller_shard = nullptr;
  std::coroutine_handle<> caller;
};

template <class F>
auto on_io_thread(IoPool& pool, F f) {
  using T = std::invoke_result_t<F&>;
  using Stored = std::conditional_t<std::is_void_v<T>, char, std::optional<T>>;
  struct Awaiter : AwaitedWork {
    IoPool& pool;
    F f;
    Stored value{};

    Awaiter(IoPool& p, F&& function) : pool(p), f(std::move(function)) {}
    [[nodiscard]] bool await_ready() const { return false; }
    void await_suspend(std::coroutine_handle<> coroutine) {
      await_from(coroutine);
      run = [](IoPool::Work& work) {
        auto& self = static_cast<Awaiter&>(work);
        if constexpr (std::is_void_v<T>)
          self.f();
        else
          self.value.emplace(self.f());
      };
      pool.submit(*this);
    }
    T await_resume() {
      if constexpr (!std::is_void_v<T>) return std::move(*value);
    }
  };
  return Awaiter(pool, std::move(f));
}

}  // namespace moldau::runtime::real
