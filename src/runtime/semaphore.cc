#include "runtime/semaphore.h"

#include <algorithm>

namespace moldau::runtime {

task<Semaphore::Units> Semaphore::acquire(size_t count) {
  count = std::min(count, limit_);
  if (has_room(count)) co_return consume(count);
  Units units(*this);
  Waiter waiter{units, count};
  waiters_.push_back(&waiter);
  co_await waiter.granted.wait();
  co_return std::move(units);
}

void Semaphore::Units::shrink(size_t count) {
  if (count == 0) return;
  MOLDAU_ASSERT(count <= count_);
  count_ -= count;
  semaphore_->used_ -= count;
  std::list<Waiter*>& waiters = semaphore_->waiters_;
  for (auto next = waiters.begin(); next != waiters.end() && semaphore_->has_room(1);) {
    const auto waiter = next++;
    if (!semaphore_->has_room((*waiter)->count)) continue;
    (*waiter)->units.grow((*waiter)->count);
    (*waiter)->granted.notify_one();
    waiters.erase(waiter);
  }
}

}  // namespace moldau::runtime
