// KeyedMutex: a mutex for each key, which exists only while a task holds it or waits for it. Served in FIFO order.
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
  class [[nodiscard]] Held {
   public:
    Held(Slots& slots, Slots::iterator slot, Mutex::Held held) : slots_(&slots), slot_(slot), held_(std::move(held)) {}
    Held(Held&& other) noexcept
        : slots_(std::exchange(other.slots_, nullptr)), slot_(other.slot_), held_(std::move(other.held_)) {}
    Held& operator=(Held&&) = delete;
    ~Held() {
      if (slots_ == nullptr) return;
      held_.reset();
      if (--slot_->second.users == 0) slots_->erase(slot_);
    }

   private:
    Slots* slots_;
    Slots::iterator slot_;
    std::optional<Mutex::Held> held_;
  };

  // Suspends only if another task holds the key's mutex.
  [[nodiscard]] task<Held> lock(Key key) {
    const auto slot = slots_.try_emplace(std::move(key)).first;
    ++slot->second.users;
    Mutex::Held held = co_await slot->second.mutex.lock();
    co_return Held(slots_, slot, std::move(held));
  }
  [[nodiscard]] bool is_idle() const { return slots_.empty(); }

 private:
  Slots slots_;
};

}  // namespace moldau::runtime
