// Signal: a condition variable for the tasks of one shard.
//
// A notification is lost if no task is waiting, so waiters must check their condition in a loop. Waiters resume in FIFO
// order, and always from the run queue, never inside the notify call.
#pragma once

#include <coroutine>
#include <cstdint>

#include "runtime/shard.h"

namespace moldau::runtime {

class Signal {
 public:
  Signal() = default;
  Signal(const Signal&) = delete;
  Signal& operator=(const Signal&) = delete;
  ~Signal() { MOLDAU_ASSERT_MSG(first_ == nullptr, "a signal was destroyed while a task waited on it"); }

  void notify_all();
  void notify_one();
  [[nodiscard]] bool has_waiters() const { return first_ != nullptr; }

  // `wait_until` returns false if the deadline passed first.
  [[nodiscard]] auto wait() { return Waiter(*this, no_deadline); }
  [[nodiscard]] auto wait_until(int64_t deadline_us) { return Waiter(*this, deadline_us); }

 private:
  static constexpr int64_t no_deadline = INT64_MAX;

  class Waiter {
   public:
    Waiter(Signal& signal, int64_t deadline_us) : signal_(signal), deadline_us_(deadline_us) {}
    Waiter(const Waiter&) = delete;
    Waiter& operator=(const Waiter&) = delete;
    [[nodiscard]] bool await_ready() const { return false; }
    void await_suspend(std::coroutine_handle<> caller);
    bool await_resume() const { return notified_; }

   private:
    friend Signal;
    Signal& signal_;
    int64_t deadline_us_;
    std::coroutine_handle<> caller_;
    TimerId timer_ = no_timer;
    bool notified_ = false;
    Waiter* previous_ = nullptr;
    Waiter* next_ = nullptr;
  };

  void remove(Waiter& waiter);

  Waiter* first_ = nullptr;
  Waiter* last_ = nullptr;
};

// Mutex: a FIFO exclusive lock that a task may hold across suspension points. `auto guard = co_await mutex.lock();`
class Mutex {
 public:
  class [[nodiscard]] Guard {
   public:
    explicit Guard(Mutex* mutex) : mutex_(mutex) {}
    Guard(Guard&& other) noexcept : mutex_(std::exchange(other.mutex_, nullptr)) {}
    Guard& operator=(Guard&&) = delete;
    ~Guard() {
      if (mutex_ != nullptr) mutex_->unlock();
    }

   private:
    Mutex* mutex_;
  };

  [[nodiscard]] bool is_locked() const { return locked_; }
  // Suspends only if another task holds the mutex.
  [[nodiscard]] task<Guard> lock() {
    if (!locked_) {
      locked_ = true;
      return ready(Guard(this));
    }
    return lock_slow();
  }

 private:
  task<Guard> lock_slow();
  void unlock();

  bool locked_ = false;  // stays true during the handoff to the next waiter
  Signal released_;
};

}  // namespace moldau::runtime
