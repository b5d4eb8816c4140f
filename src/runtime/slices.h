// Slices: divides a shard's bulk work, such as a change to thousands of partitions, so that requests get their turn.
//
//   runtime::Slices slices;
//   for (const auto& item : items) { work_on(item); co_await slices.next(); }
//
// It counts items instead of reading the clock, so the simulator interleaves as a real node does.
#pragma once

#include "runtime/shard.h"

namespace moldau::runtime {

class Slices {
 public:
  // Choose a number of items that takes about 100 microseconds.
  explicit Slices(size_t items_per_slice = 64) : items_per_slice_(items_per_slice) {}

  // Call after each item, or after work that is worth `items` of them. Yields at the end of a slice.
  [[nodiscard]] auto next(size_t items = 1) {
    struct Awaiter {
      bool goes_on;
      [[nodiscard]] bool await_ready() const { return goes_on; }
      void await_suspend(std::coroutine_handle<> caller) const { Shard::current().resume_soon(caller); }
      void await_resume() const {}
    };
    items_ += items;
    if (items_ >= items_per_slice_) items_ = 0;
    return Awaiter{items_ != 0 || items == 0};
  }

 private:
  size_t items_per_slice_;
  size_t items_ = 0;
};

}  // namespace moldau::runtime
