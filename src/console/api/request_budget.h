// RequestBudget bounds the total memory of console requests. Before it starts, each request reserves the maximum memory
// that its route can use, waiting until that much is available. Used only on the console's shard.
#pragma once

#include <cstddef>
#include <memory>

#include "base/assert.h"
#include "runtime/signal.h"
#include "runtime/task.h"

namespace moldau::console {

class RequestBudget {
  struct Release {
    size_t bytes;
    void operator()(RequestBudget* budget) const {
      budget->free_bytes_ += bytes;
      budget->released_.notify_all();
    }
  };

 public:
  static constexpr size_t total_bytes = 64 << 20;
  using Reservation = std::unique_ptr<RequestBudget, Release>;

  // Small requests can overtake large ones, so that slow searches do not block the whole UI.
  [[nodiscard]] runtime::task<Reservation> reserve(size_t bytes) {
    MOLDAU_ASSERT(bytes <= total_bytes);
    while (bytes > free_bytes_) co_await released_.wait();
    free_bytes_ -= bytes;
    co_return Reservation(this, Release{bytes});
  }

 private:
  size_t free_bytes_ = total_bytes;
  runtime::Signal released_;
};

}  // namespace moldau::console
