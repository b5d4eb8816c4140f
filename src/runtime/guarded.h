// Guarded: a mutex-protected value that several shards access briefly. Prefer message passing; use this only where a
// message would wake a shard needlessly. A real mutex is safe in the single-threaded simulator too, because no task can
// suspend while holding the lock.
#pragma once

#include <mutex>

namespace moldau::runtime {

template <class T>
class Guarded {
 public:
  // Calls `action(value)` with the lock held and returns the result. `action` must not call with() again.
  template <class Action>
  auto with(Action action) {
    const std::lock_guard lock(mutex_);
    return action(value_);
  }

 private:
  std::mutex mutex_;
  T value_;
};

}  // namespace moldau::runtime
