#include "runtime/real/shard_threads.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "base/log.h"
#include "runtime/real/heap_trimmer.h"

namespace moldau::runtime::real {

// The gap between the merge and overload thresholds keeps shards from migrating back and forth. Merging also tends to
// reduce the combined load, because it saves wakeups.
static constexpr double max_merged_load = 0.6;
static constexpr double overload_threshold = 0.85;
static constexpr int64_t merge_interval_us = 500'000;
static constexpr int64_t overload_interval_us = 50'000;

std::vector<size_t> merge_threads(std::span<const size_t> threads, std::span<const double> loads, double max_load) {
  std::vector<size_t> target(threads.size());
  std::vector<double> totals(loads.begin(), loads.end());
  std::vector<size_t> active;
  for (size_t thread = 0; thread < threads.size(); ++thread) {
    if (threads[thread] != thread) continue;  // this thread is parked
    const auto host =
        std::ranges::find_if(active, [&](size_t candidate) { return totals[candidate] + loads[thread] <= max_load; });
    if (host == active.end()) {
      target[thread] = active.emplace_back(thread);
    } else {
      target[thread] = *host;
      totals[*host] += loads[thread];
    }
  }
  std::vector<size_t> merged;
  for (const size_t thread : threads) merged.push_back(target[thread]);
  return merged;
}

double ShardThreads::LoadMeter::sample(const EventLoop& loop, int64_t now_us) {
  const int64_t busy_before_us = std::exchange(busy_us, loop.busy_us(now_us));
  const int64_t elapsed_us = now_us - std::exchange(since_us, now_us);
  return static_cast<double>(busy_us - busy_before_us) / static_cast<double>(std::max<int64_t>(elapsed_us, 1));
}

ShardThreads::ShardThreads(const std::vector<std::unique_ptr<EventShard>>& shards, bool may_share)
    : shards_(shards), assigned_(shards.size()), may_share_(may_share) {
  for (const auto& shard : shards) threads_.emplace_back(*shard);
  std::iota(assigned_.begin(), assigned_.end(), 0);
  running_ = assigned_;
  if (may_share && shards.size() > 1) next_merge_us_ = monotonic_us() + merge_interval_us;
}

bool ShardThreads::run(size_t index) {
  EventLoop& loop = threads_[index].loop;
  LoadMeter recent;
  recent.sample(loop, monotonic_us());
  uint64_t version = 0;
  while (true) {
    while (version != version_) version = apply_assignment(index);
    if (loop.is_stopped()) return true;
    const int64_t merge_us = index == 0 ? next_merge_us_.load() : INT64_MAX;
    if (!loop.run_iteration(merge_us)) return false;
    const int64_t now_us = loop.now_us();
    if (now_us - recent.since_us >= overload_interval_us && recent.sample(loop, now_us) > overload_threshold)
      evict_attached_shards(index);
    else if (now_us >= merge_us)
      merge(now_us);
  }
}

void ShardThreads::stop() {
  const std::lock_guard lock(mutex_);
  may_share_ = false;
  std::iota(assigned_.begin(), assigned_.end(), 0);
  notify_threads();
  for (const auto& shard : shards_) shard->stop();
}

// Releases shards that are no longer assigned to this thread, and acquires assigned shards that other threads have
// released. Parks the thread until it holds its own shard. Returns the assignment version that was applied.
uint64_t ShardThreads::apply_assignment(size_t index) {
  EventLoop& loop = threads_[index].loop;
  std::unique_lock lock(mutex_);
  bool has_released = false;
  for (size_t shard = 0; shard < shards_.size(); ++shard) {
    if (running_[shard] != index || assigned_[shard] == index) continue;
    if (shard != index) loop.detach(*shards_[shard]);
    running_[shard] = no_thread;
    has_released = true;
  }
  if (has_released) notify_threads();
  if (assigned_[index] != index) {
    lock.unlock();
    trim_end_of_own_arena();
    lock.lock();
  }
  const auto can_acquire = [&](size_t shard) { return assigned_[shard] == index && running_[shard] == no_thread; };
  changed_.wait(lock, [&] { return running_[index] == index || can_acquire(index); });
  for (size_t shard = 0; shard < shards_.size(); ++shard) {
    if (!can_acquire(shard)) continue;
    if (shard == index || loop.attach(*shards_[shard])) {
      running_[shard] = index;
    } else {
      assigned_[shard] = shard;
      notify_threads();
    }
  }
  return version_;
}

void ShardThreads::merge(int64_t now_us) {
  const std::lock_guard lock(mutex_);
  if (now_us < next_merge_us_) return;  // postponed by an overload
  std::vector<double> loads;
  for (Thread& thread : threads_) loads.push_back(thread.merge_meter.sample(thread.loop, now_us));
  if (may_share_ && running_ == assigned_) {
    assigned_ = merge_threads(running_, loads, max_merged_load);
    if (assigned_ != running_) notify_threads();
  }
  const bool is_one_thread = std::ranges::max(assigned_) == 0;
  next_merge_us_ = is_one_thread ? INT64_MAX : now_us + merge_interval_us;
}

void ShardThreads::evict_attached_shards(size_t index) {
  const std::lock_guard lock(mutex_);
  if (std::ranges::count(assigned_, index) < 2) return;
  log_debug("the thread of shard {} is overloaded; moving the other shards back to their own threads", index);
  for (size_t shard = 0; shard < shards_.size(); ++shard)
    if (assigned_[shard] == index) assigned_[shard] = shard;
  // Discard the load measured under the previous assignment.
  const int64_t now_us = monotonic_us();
  for (Thread& thread : threads_) thread.merge_meter.sample(thread.loop, now_us);
  next_merge_us_ = now_us + merge_interval_us;
  notify_threads();
}

// Wakes every thread: each is either parked or running its own shard.
void ShardThreads::notify_threads() {
  ++version_;
  changed_.notify_all();
  for (size_t shard = 0; shard < shards_.size(); ++shard)
    if (running_[shard] == shard) shards_[shard]->post([] {});
}

}  // namespace moldau::runtime::real
