// Guarded: a value that several shards use, each for a moment. Prefer messages; this is for where they would wake a
// shard for nothing. The simulator needs no counterpart, because nothing can suspend while it holds the lock.
#pragma once

#include <mutex>

namespace moldau::runtime {

template <class T>
class Guarded {
 public:
  // Returns `use(value)`, which must not call with() again.
  template <class Use>
  auto with(Use use) {
    const std::lock_guard lock(mutex_);
    return use(value_);
  }

 private:
  std::mutex mutex_;
  T value_;
};

}  // namespace moldau::runtime
