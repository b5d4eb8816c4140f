// Semaphore: limits the units in use on one shard, such as bytes of memory or concurrent downloads.
//
// Waiters are served in order, except that one that fits overtakes those that do not. It must outlive its Units.
#pragma once

#include <cstddef>
#include <list>
#include <utility>

#include "runtime/signal.h"

namespace moldau::runtime {

class Semaphore {
 public:
  // Returns its units when it is destroyed.
  class [[nodiscard]] Units {
   public:
    Units(Units&& other) noexcept : semaphore_(other.semaphore_), count_(std::exchange(other.count_, 0)) {}
    ~Units() { shrink(count_); }

    [[nodiscard]] size_t count() const { return count_; }
    // Never waits, and so can exceed the limit.
    void grow(size_t count) {
      count_ += count;
      semaphore_->used_ += count;
    }
    void shrink(size_t count);

   private:
    friend Semaphore;
    explicit Units(Semaphore& semaphore) : semaphore_(&semaphore) {}

    Semaphore* semaphore_;
    size_t count_ = 0;
  };

  explicit Semaphore(size_t limit) : limit_(limit) {}
  Semaphore(const Semaphore&) = delete;

  [[nodiscard]] size_t used() const { return used_; }
  [[nodiscard]] bool has_room(size_t count) const { return used_ + count <= limit_; }
  // Waits until `count` units fit; more than the limit counts as the limit. A caller that already holds units can
  // deadlock.
  [[nodiscard]] task<Units> acquire(size_t count = 1);
  // For what is already in use. Never waits, and so can exceed the limit.
  Units consume(size_t count) {
    Units units(*this);
    units.grow(count);
    return units;
  }

 private:
  struct Waiter {
    Units& units;
    size_t count;
    Signal granted{};
  };

  size_t limit_;
  size_t used_ = 0;
  std::list<Waiter*> waiters_;
};

}  // namespace moldau::runtime
