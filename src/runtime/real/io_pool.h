// IoPool: a few threads for operations that would block a shard: cold reads, flushes, heavy computation.
//
// `co_await on_io_thread(pool, lane, f)` runs `f` on a pool thread, then resumes on the caller's shard with the result.
// `f` lives in the caller's coroutine frame and may use the caller's data. A lane is a work queue with its own
// concurrency limit. Flushes may occupy all but one of the I/O threads, so that fsync on a slow disk does not delay
// reads. Compute jobs have a separate limit, which also bounds their memory use. Threads start on demand.
#pragma once

#include <array>
#include <condition_variable>
#include <coroutine>
#include <mutex>
#include <optional>
#include <thread>
#include <type_traits>
#include <vector>

#include "runtime/shard.h"

namespace moldau::runtime::real {

enum class Lane : uint8_t { quick, flush, compute };
enum class Priority : uint8_t { normal, low };

// Makes the calling thread yield the CPU to the shards. Threads that it starts inherit this.
void lower_thread_priority();

class IoPool {
 public:
  explicit IoPool(int io_threads, int compute_threads = 1, Priority priority = Priority::normal);
  ~IoPool();

  struct Work {
    void (*run)(Work&) = nullptr;
    Work* next = nullptr;
  };
  // `work` must stay valid until a pool thread has called its `run`.
  void submit(Work& work, Lane lane);
  // Completes all submitted work, then joins the threads.
  void stop();

 private:
  struct Queue {
    Work* first = nullptr;
    Work* last = nullptr;
    int queued = 0;
    int running = 0;
    int max_running = 0;
    void push(Work& work);
    Work* pop();
  };
  void worker_loop();
  [[nodiscard]] int target_thread_count() const;

  const int max_threads_;
  const Priority priority_;
  std::mutex mutex_;
  std::condition_variable work_available_;
  std::array<Queue, 3> lanes_;  // indexed by Lane, in priority order
  int idle_threads_ = 0;
  bool stopping_ = false;
  std::vector<std::thread> threads_;
};

template <class F>
auto on_io_thread(IoPool& pool, Lane lane, F f) {
  using T = std::invoke_result_t<F&>;
  using Stored = std::conditional_t<std::is_void_v<T>, char, std::optional<T>>;
  struct Awaiter : IoPool::Work {
    IoPool& pool;
    Lane lane;
    F f;
    Stored value{};
    Shard* caller_shard = nullptr;
    std::coroutine_handle<> caller;

    Awaiter(IoPool& p, Lane l, F&& function) : pool(p), lane(l), f(std::move(function)) {}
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
        // Do not touch `self` after posting: the coroutine may resume and destroy the frame that holds this awaiter.
        self.caller_shard->post([handle = self.caller] { handle.resume(); });
      };
      pool.submit(*this, lane);
    }
    T await_resume() {
      if constexpr (!std::is_void_v<T>) return std::move(*value);
    }
  };
  return Awaiter(pool, lane, std::move(f));
}

}  // namespace moldau::runtime::real
