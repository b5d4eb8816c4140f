// A shard: a run queue and timers, run by one thread (or simulated thread) at a time. A shard owns its data
// exclusively.
//
// All methods must be called on the shard itself, except `post` and `enter`, which any thread may call. Jobs and
// coroutines run in the order in which they became ready. An event loop iteration that takes more than 10 ms delays all
// other work on the shard, so it is logged.
#pragma once

#include <coroutine>
#include <cstdint>
#include <functional>

#include "runtime/task.h"

namespace moldau::runtime {

using Job = std::move_only_function<void()>;

// Identifies a pending timer.
enum class TimerId : uint64_t {};
inline constexpr TimerId no_timer{0};

class Shard {
 public:
  Shard(const Shard&) = delete;
  Shard& operator=(const Shard&) = delete;
  virtual ~Shard() = default;

  // Zero-based within the node; the quorum shard has the highest index.
  [[nodiscard]] int index() const { return index_; }

  // The shard that the calling thread is running. Fails an assertion if called outside a shard.
  [[nodiscard]] static Shard& current();
  [[nodiscard]] static Shard* current_or_null();

  // Runs `job` on this shard, after everything already queued. May be called on any thread.
  virtual void post(Job job) = 0;

  // Resumes a coroutine of this shard, after everything already queued. Call only on this shard.
  virtual void resume_soon(std::coroutine_handle<> coroutine) = 0;

  // Monotonic time in microseconds since an arbitrary start, cached at the start of each event loop iteration.
  [[nodiscard]] virtual int64_t now_us() const = 0;
  [[nodiscard]] int64_t now_ms() const { return now_us() / 1000; }

  // An uncached reading of the now_us() clock, for measuring durations within an event loop iteration.
  [[nodiscard]] virtual int64_t read_clock_us() const { return now_us(); }

  // Whether the current event loop iteration has taken more than 10 ms, so that long-running work should yield or move
  // to a worker thread.
  [[nodiscard]] bool should_yield() const { return read_clock_us() - now_us() > 10'000; }

  // Runs `job` on this shard once now_us() >= deadline_us. Canceling a timer that has fired has no effect.
  virtual TimerId call_at(int64_t deadline_us, Job job) = 0;
  virtual void cancel(TimerId timer) = 0;

  // `co_await shard.enter()` moves the calling coroutine to this shard.
  auto enter() {
    struct Awaiter {
      Shard& target;
      [[nodiscard]] bool await_ready() const { return Shard::current_or_null() == &target; }
      void await_suspend(std::coroutine_handle<> caller) {
        target.post([caller] { caller.resume(); });
      }
      void await_resume() const {}
    };
    return Awaiter{*this};
  }

 protected:
  explicit Shard(int index) : index_(index) {}
  // Sets the calling thread's current shard. Implementations call this before and after running a shard's jobs.
  static void set_current(Shard* shard);

 private:
  int index_;
};

// Calls `make` on `target`, awaits the returned task there, and then resumes on the caller's shard with the task's
// result. `make` must not be a coroutine itself, and must keep alive everything that the task uses.
template <class Make>
auto call_on(Shard& target, Make make) -> task<typename std::invoke_result_t<Make&>::value_type> {
  using T = typename std::invoke_result_t<Make&>::value_type;
  Shard& caller_shard = Shard::current();
  co_await target.enter();
  if constexpr (std::is_void_v<T>) {
    co_await make();
    co_await caller_shard.enter();
  } else {
    T value = co_await make();
    co_await caller_shard.enter();
    co_return value;
  }
}

// Suspends the calling coroutine for `duration_ms`, as measured by its shard's clock.
[[nodiscard]] inline auto sleep_ms(int64_t duration_ms) {
  struct Awaiter {
    int64_t duration_ms;
    [[nodiscard]] bool await_ready() const { return duration_ms <= 0; }
    void await_suspend(std::coroutine_handle<> caller) const {
      Shard& shard = Shard::current();
      shard.call_at(shard.now_us() + duration_ms * 1000, [caller] { caller.resume(); });
    }
    void await_resume() const {}
  };
  return Awaiter{duration_ms};
}

// Lets all other ready work on this shard run first.
[[nodiscard]] inline auto yield() {
  struct Awaiter {
    [[nodiscard]] bool await_ready() const { return false; }
    void await_suspend(std::coroutine_handle<> caller) const { Shard::current().resume_soon(caller); }
    void await_resume() const {}
  };
  return Awaiter{};
}

}  // namespace moldau::runtime
