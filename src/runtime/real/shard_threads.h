// ShardThreads: assigns shards to threads and migrates them.
//
// Every shard has a thread, but waking a thread costs more than serving a small request. Lightly loaded shards
// therefore share one thread while the other threads are parked. An overloaded thread immediately returns all attached
// shards to their own threads. Shards migrate only between event loop iterations. See docs/internals/shards.md.
#pragma once

#include <atomic>
#include <condition_variable>
#include <deque>
#include <memory>
#include <mutex>
#include <span>
#include <vector>

#include "runtime/real/event_loop.h"

namespace moldau::runtime::real {

// Merges threads whose loads add up to at most `max_load`. `threads[shard]` is the thread that runs a shard, and
// `loads[thread]` is the fraction of time that a thread was busy. Returns the new assignment. An active thread always
// runs its own shard.
[[nodiscard]] std::vector<size_t> merge_threads(std::span<const size_t> threads, std::span<const double> loads,
                                                double max_load);

class ShardThreads {
 public:
  // Without `may_share`, each shard stays on its own thread.
  ShardThreads(const std::vector<std::unique_ptr<EventShard>>& shards, bool may_share);

  // The main function of the thread for shard `index`. Returns true after stop(), once the shard has no work
  // left, and false if another thread must take over (loop_threads.h).
  [[nodiscard]] bool run(size_t index);
  [[nodiscard]] EventLoop& loop(size_t index) { return threads_[index].loop; }
  // Thread-safe.
  void stop();

 private:
  // Measures the load of a loop between consecutive calls to sample().
  struct LoadMeter {
    int64_t since_us = monotonic_us();
    int64_t busy_us = 0;
    double sample(const EventLoop& loop, int64_t now_us);
  };
  struct alignas(64) Thread {
    explicit Thread(EventShard& shard) : loop(shard) {}
    EventLoop loop;
    LoadMeter merge_meter;  // guarded by `mutex_`
  };
  static constexpr size_t no_thread = SIZE_MAX;

  [[nodiscard]] uint64_t apply_assignment(size_t index);
  void merge(int64_t now_us);
  void evict_attached_shards(size_t index);
  void notify_threads();

  const std::vector<std::unique_ptr<EventShard>>& shards_;
  std::deque<Thread> threads_;
  std::atomic<uint64_t> version_{0};  // counts changes of `assigned_` and `running_`
  std::atomic<int64_t> next_merge_us_{INT64_MAX};
  std::condition_variable changed_;
  std::mutex mutex_;              // guards the following
  std::vector<size_t> assigned_;  // by shard: the thread that should run it
  std::vector<size_t> running_;   // by shard: the thread that is running it, or no_thread
  bool may_share_;
};

}  // namespace moldau::runtime::real
