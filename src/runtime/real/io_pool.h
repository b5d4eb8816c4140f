// IoPool: a few threads for operations that would block a shard: cold reads, flushes, heavy computation.
//
// `co_await on_io_thread(pool, f)` runs `f` on a pool thread, then resumes on the caller's shard with the result. `f`
// lives in the caller's coroutine frame and may use the caller's data.
//
// Threads start on demand, and work goes to the thread that became idle last. A pool therefore uses only as many
// threads as it has concurrent jobs. This bounds its memory: glibc gives each thread its own malloc arena, which
// retains the buffers that the thread has freed.
#pragma once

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

 private:
  struct Worker {
    Work* work = nullptr;  // null while the worker is in idle_workers_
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
  bool stopping_ = false;
};

// The threads of a file system. Flushes have their own, so that fsync on a slow disk does not delay reads.
struct DiskThreads {
  explicit DiskThreads(int max_threads, Priority priority = Priority::normal)
      : quick(max_threads, priority), flush(max_threads, priority) {}
  void stop() {
    quick.stop();
    flush.stop();
  }

  IoPool quick;
  IoPool flush;
};

template <class F>
auto on_io_thread(IoPool& pool, F f) {
  using T = std::invoke_result_t<F&>;
  using Stored = std::conditional_t<std::is_void_v<T>, char, std::optional<T>>;
  struct Awaiter : IoPool::Work {
    IoPool& pool;
    F f;
    Stored value{};
    Shard* caller_shard = nullptr;
    std::coroutine_handle<> caller;

    Awaiter(IoPool& p, F&& function) : pool(p), f(std::move(function)) {}
    [[nodiscard]] bool await_ready() const { return false; }
    void await_suspend(std::coroutine_handle<> coroutine) {
      caller = coroutine;
      caller_shard = &Shard::current();
      run = [](IoPool::Work& work) {
        auto& self = static_cast<Awaiter&>(work);
        if constexpr (std::is_void_v<T>)
          self.f();
        else
          self.value.emplace(self.f());
      };
      complete = [](IoPool::Work& work) {
        auto& self = static_cast<Awaiter&>(work);
        // Do not touch `self` after posting: the coroutine may resume and destroy the frame that holds this awaiter.
        self.caller_shard->post([handle = self.caller] { handle.resume(); });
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
