// KeyedMutex: one FIFO mutex per key. A key's mutex exists only while a task holds it or waits for it.
#pragma once

#include <map>
#include <optional>
#include <utility>

#include "runtime/signal.h"

namespace moldau::runtime {

template <class Key>
class KeyedMutex {
  struct Slot {
    Mutex mutex;
    int users = 0;  // holder plus waiters
  };
  using Slots = std::map<Key, Slot>;

 public:
  class [[nodiscard]] Guard {
   public:
    Guard(Slots& slots, Slots::iterator slot, Mutex::Guard guard)
        : slots_(&slots), slot_(slot), guard_(std::move(guard)) {}
    Guard(Guard&& other) noexcept
        : slots_(std::exchange(other.slots_, nullptr)), slot_(other.slot_), guard_(std::move(other.guard_)) {}
    Guard& operator=(Guard&&) = delete;
    ~Guard() {
      if (slots_ == nullptr) return;
      guard_.reset();
      if (--slot_->second.users == 0) slots_->erase(slot_);
    }

   private:
    Slots* slots_;
    Slots::iterator slot_;
    std::optional<Mutex::Guard> guard_;
  };

  // Suspends only if another task holds the key's mutex.
  [[nodiscard]] task<Guard> lock(Key key) {
    const auto slot = slots_.try_emplace(std::move(key)).first;
    ++slot->second.users;
    Mutex::Guard guard = co_await slot->second.mutex.lock();
    co_return Guard(slots_, slot, std::move(guard));
  }

 private:
  Slots slots_;
};

}  // namespace moldau::runtime
