// Scope: the owner of background tasks. `spawn` starts a task now; `join` waits for all of them.
//
// Use a Scope for tasks that outlive the function that starts them (a connection's reader, a retention loop). The
// scope's owner first tells the tasks to end, with request_stop() or by closing their connection, and then
// awaits join(). Destroying a scope with running tasks fails an assertion. A scope must be used on a single shard.
#pragma once

#include "runtime/stop_token.h"
#include "runtime/task.h"

namespace moldau::runtime {

class Scope : public StopToken {
 public:
  Scope() = default;
  Scope(const Scope&) = delete;
  Scope& operator=(const Scope&) = delete;
  ~Scope() { MOLDAU_ASSERT_MSG(running_ == 0, "a scope was destroyed before its tasks ended"); }

  // Runs `work` immediately, up to its first suspension.
  void spawn(task<void> work) {
    ++running_;
    run(*this, std::move(work));
  }

  [[nodiscard]] int running() const { return running_; }

  // Returns when no task is running, including tasks spawned during the wait.
  [[nodiscard]] task<void> join() {
    while (running_ > 0) co_await finished_.wait();
  }
  [[nodiscard]] task<void> stop() {
    request_stop();
    return join();
  }

 private:
  // A coroutine that destroys its own frame when it ends.
  struct Detached {
    struct promise_type {
      Detached get_return_object() noexcept { return {}; }
      std::suspend_never initial_suspend() noexcept { return {}; }
      std::suspend_never final_suspend() noexcept { return {}; }
      void return_void() noexcept {}
      [[noreturn]] void unhandled_exception() noexcept { MOLDAU_UNREACHABLE("unhandled exception in a task"); }
    };
  };
  static Detached run(Scope& scope, task<void> work) {
    {
      task<void> owned = std::move(work);
      co_await std::move(owned);
    }
    if (--scope.running_ == 0) scope.finished_.notify_all();
  }

  int running_ = 0;
  Signal finished_;
};

}  // namespace moldau::runtime
