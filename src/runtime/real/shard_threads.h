// ShardThreads: decides which thread runs each shard, and hands shards over.
//
// Every shard has a thread. But waking a thread costs more than serving a small request, so shards with little load
// share one while the others are parked. A thread that is overloaded returns all its guests to their own threads at
// once. Shards move between turns only. See docs/internals/shards.md.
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

// Merges threads whose loads add up to at most `max_load`. `threads[shard]` runs that shard, and `loads[thread]` is the
// share of the time for which a thread was busy. Returns the new `threads`. A thread that runs any shard runs its own.
[[nodiscard]] std::vector<size_t> merge_threads(std::span<const size_t> threads, std::span<const double> loads,
                                                double max_load);

class ShardThreads {
 public:
  // Without `may_share`, each shard stays on its own thread.
  ShardThreads(const std::vector<std::unique_ptr<EventShard>>& shards, bool may_share);

  // The body of the thread of this shard. Returns after stop(), once the shard has no work left.
  void run(size_t index);
  // From any thread.
  void stop();

 private:
  // Measures the load of a loop from one call of take() to the next.
  struct LoadMeter {
    int64_t since_us = monotonic_us();
    int64_t busy_us = 0;
    double take(const EventLoop& loop, int64_t now_us);
  };
  struct alignas(64) Thread {
    explicit Thread(EventShard& shard) : loop(shard) {}
    EventLoop loop;
    LoadMeter for_merging;  // guarded by `mutex_`
  };
  static constexpr size_t nobody = SIZE_MAX;

  [[nodiscard]] uint64_t hand_over(size_t index);
  void merge(int64_t now_us);
  void evict_guests(size_t index);
  void announce();

  const std::vector<std::unique_ptr<EventShard>>& shards_;
  std::deque<Thread> threads_;
  std::atomic<uint64_t> version_{0};  // counts changes of `assigned_` and `running_`
  std::atomic<int64_t> next_merge_us_{INT64_MAX};
  std::condition_variable changed_;
  std::mutex mutex_;              // guards the following
  std::vector<size_t> assigned_;  // by shard: the thread that should run it
  std::vector<size_t> running_;   // by shard: the thread that does, or nobody
  bool may_share_;
};

}  // namespace moldau::runtime::real
