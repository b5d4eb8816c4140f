// task<T>: the coroutine type for all asynchronous operations. docs/internals/tasks.md has the full contract.
//
// - Lazy: a task starts when awaited or passed to a Scope. It is move-only and may be awaited at most once.
// - Owned: the awaiting coroutine owns the task's frame. A started task always runs to completion and cannot be
//   destroyed while suspended. To cancel a task, close its connection, cancel its timer or set its stop flag; the task
//   then returns normally.
// - Bound to the shard that runs it. Only `Shard::enter` and `call_on` move a task to another shard.
// - No exceptions: an exception that escapes a task aborts the process.
// - Shared state may change at any suspension point: recheck your conditions afterward.
//
// A function that already has its result returns `ready(value)`. Such a task has no frame and never suspends, so an
// operation that usually completes immediately (a write to the page cache) pays nothing for being awaitable.
#pragma once

#include <coroutine>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "runtime/frame_memory.h"

namespace moldau::runtime {

template <class T = void>
class task;

namespace internal {

struct PromiseBase {
  static void* operator new(std::size_t size) { return allocate_frame(size); }
  static void operator delete(void* frame, std::size_t size) noexcept { free_frame(frame, size); }

  std::coroutine_handle<> continuation = std::noop_coroutine();

  struct FinalAwaiter {
    [[nodiscard]] bool await_ready() const noexcept { return false; }
    template <class Promise>
    std::coroutine_handle<> await_suspend(std::coroutine_handle<Promise> finished) const noexcept {
      return finished.promise().continuation;
    }
    void await_resume() const noexcept {}
  };

  std::suspend_always initial_suspend() noexcept { return {}; }
  FinalAwaiter final_suspend() noexcept { return {}; }
  [[noreturn]] void unhandled_exception() noexcept { MOLDAU_UNREACHABLE("unhandled exception in a task"); }
};

template <class T>
struct Promise : PromiseBase {
  std::optional<T> value;
  task<T> get_return_object() noexcept;
  template <class U>
  void return_value(U&& result) {
    value.emplace(std::forward<U>(result));
  }
  T take() { return std::move(*value); }
};

template <>
struct Promise<void> : PromiseBase {
  task<void> get_return_object() noexcept;
  void return_void() noexcept {}
  void take() noexcept {}
};

struct Nothing {};

}  // namespace internal

template <class T>
class [[nodiscard]] task {
 public:
  using promise_type = internal::Promise<T>;
  using value_type = T;
  using Handle = std::coroutine_handle<promise_type>;
  using Stored = std::conditional_t<std::is_void_v<T>, internal::Nothing, T>;

  task(task&& other) noexcept : handle_(std::exchange(other.handle_, {})), value_(std::move(other.value_)) {
    other.value_.reset();
  }
  task& operator=(task&&) = delete;
  ~task() {
    if (handle_) {
      MOLDAU_ASSERT_MSG(!started_ || handle_.done(), "a task was destroyed while it was suspended");
      handle_.destroy();
    }
  }

  // A task that has already finished.
  [[nodiscard]] static task finished(Stored value) { return task(std::optional<Stored>(std::move(value))); }

  auto operator co_await() && {
    struct Awaiter {
      task& self;
      [[nodiscard]] bool await_ready() const noexcept { return self.value_.has_value(); }
      std::coroutine_handle<> await_suspend(std::coroutine_handle<> caller) noexcept {
        MOLDAU_ASSERT_MSG(self.handle_ && !self.started_, "a task may be awaited only once");
        self.started_ = true;
        self.handle_.promise().continuation = caller;
        return self.handle_;
      }
      T await_resume() {
        if constexpr (std::is_void_v<T>) {
          return;
        } else {
          if (self.value_.has_value()) return std::move(*self.value_);
          return self.handle_.promise().take();
        }
      }
    };
    return Awaiter{*this};
  }

 private:
  friend promise_type;
  explicit task(Handle handle) : handle_(handle) {}
  explicit task(std::optional<Stored> value) : value_(std::move(value)) {}

  Handle handle_;
  std::optional<Stored> value_;
  bool started_ = false;
};

template <class T>
task<T> internal::Promise<T>::get_return_object() noexcept {
  return task<T>(std::coroutine_handle<Promise>::from_promise(*this));
}
inline task<void> internal::Promise<void>::get_return_object() noexcept {
  return task<void>(std::coroutine_handle<Promise>::from_promise(*this));
}

// Returns an already completed task. Write `return ready(value);` in a function that returns task<T> but is not a
// coroutine.
template <class T>
[[nodiscard]] task<std::decay_t<T>> ready(T&& value) {
  return task<std::decay_t<T>>::finished(std::forward<T>(value));
}
[[nodiscard]] inline task<void> ready() { return task<void>::finished({}); }

}  // namespace moldau::runtime
