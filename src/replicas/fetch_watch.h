// Partition watches: a task that waits for a partition to change registers a watch with it (Partition::add_watch). The
// partition fires the watch on the next change and then drops it.
#pragma once

#include <atomic>
#include <memory>
#include <vector>

#include "runtime/signal.h"

namespace moldau::replicas {

class PartitionWatch {
 public:
  virtual ~PartitionWatch() = default;

  // Called on the partition's shard. Must not use the partition.
  virtual void fire() = 0;
  // Signals that the owner is no longer waiting, so partitions may drop the watch.
  void cancel() { done_.store(true, std::memory_order_release); }
  [[nodiscard]] bool is_done() const { return done_.load(std::memory_order_acquire); }

 protected:
  std::atomic<bool> done_{false};
};

// The watches registered with one partition. Used on that partition's shard.
class WatchList {
 public:
  void add(std::shared_ptr<PartitionWatch> watch) {
    // Completed fetches do not unregister their watches. Purge them before the vector reallocates.
    if (watches_.size() == watches_.capacity()) std::erase_if(watches_, [](const auto& old) { return old->is_done(); });
    watches_.push_back(std::move(watch));
  }

  // Fires and drops every watch but `except`.
  void fire(const PartitionWatch* except = nullptr) {
    for (const auto& watch : watches_)
      if (watch.get() != except && !watch->is_done()) watch->fire();
    std::erase_if(watches_, [except](const auto& watch) { return watch.get() != except; });
  }

 private:
  std::vector<std::shared_ptr<PartitionWatch>> watches_;
};

// Wakes one task, once. Belongs to that task's shard; partitions on any shard may share it.
class FetchWatch final : public PartitionWatch, public std::enable_shared_from_this<FetchWatch> {
 public:
  explicit FetchWatch(runtime::Shard& owner) : owner_(owner) {}

  // Wakes the fetch. Further calls do nothing. May be called from any shard.
  void fire() override {
    if (done_.exchange(true, std::memory_order_acq_rel)) return;
    if (runtime::Shard::current_or_null() == &owner_) return wake();
    owner_.post([self = shared_from_this()] { self->wake(); });
  }

  // Returns when the watch has fired or the deadline has passed. Must be called on the owning shard.
  [[nodiscard]] runtime::task<void> wait_until(int64_t deadline_us) {
    if (!woken_) (void)co_await changed_.wait_until(deadline_us);
  }

 private:
  void wake() {
    woken_ = true;
    changed_.notify_all();
  }

  runtime::Shard& owner_;
  bool woken_ = false;
  runtime::Signal changed_;
};

}  // namespace moldau::replicas
