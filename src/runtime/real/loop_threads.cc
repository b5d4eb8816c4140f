#include "runtime/real/loop_threads.h"

#include "base/crash.h"
#include "runtime/real/heap_trimmer.h"

namespace moldau::runtime::real {

void LoopThreads::add(EventLoop& loop, std::function<bool()> main) {
  loop.set_threads(*this);
  loops_.push_back({loop, std::move(main)});
}

void LoopThreads::run() {
  {
    const std::lock_guard lock(mutex_);
    for (size_t i = 1; i < loops_.size(); ++i) threads_.emplace_back([this, i] { work(&loops_[i]); });
  }
  work(&loops_.front());
  for (std::thread& thread : threads_) thread.join();  // no thread is added once all loops have ended
}

void LoopThreads::work(Loop* loop) {
  reserve_crash_stack();
  while (true) {
    const bool has_ended = loop != nullptr && loop->main();
    trim_end_of_own_arena();
    std::unique_lock lock(mutex_);
    if (has_ended && ++ended_count_ == loops_.size()) changed_.notify_all();
    ++spare_count_;
    changed_.wait(lock, [this] { return !unattended_.empty() || ended_count_ == loops_.size(); });
    --spare_count_;
    if (unattended_.empty()) return;
    loop = unattended_.back();
    unattended_.pop_back();
  }
}

void LoopThreads::wake_watchdog() {
  const std::lock_guard lock(mutex_);
  is_armed_ = true;
  if (!std::exchange(has_watchdog_, true)) threads_.emplace_back([this] { watch(); });
  changed_.notify_all();
}

// The watchdog sleeps while nothing is written. It disarms before it reads the loops' counters, and a loop advances its
// counter before it calls arm(), so one of them always sees the other.
void LoopThreads::watch() {
  std::unique_lock lock(mutex_);
  const auto have_all_ended = [this] { return ended_count_ == loops_.size(); };
  while (!changed_.wait_for(lock, tick, have_all_ended)) {
    if (check_loops()) continue;
    is_armed_ = false;
    for (const Loop& watched : loops_)
      if (watched.loop.disk_calls() != watched.seen_calls) is_armed_ = true;
    changed_.wait(lock, [&] { return is_armed_ || have_all_ended(); });
  }
}

// Returns whether any loop has written since the last check.
bool LoopThreads::check_loops() {
  bool is_active = false;
  for (Loop& watched : loops_) {
    const uint64_t calls = watched.loop.disk_calls();
    const bool is_unchanged = std::exchange(watched.seen_calls, calls) == calls;
    is_active = is_active || !is_unchanged;
    if (!is_unchanged || !watched.loop.take_from_blocked_thread(calls)) continue;
    unattended_.push_back(&watched);
    if (spare_count_ < unattended_.size()) threads_.emplace_back([this] { work(nullptr); });
    changed_.notify_all();
  }
  return is_active;
}

}  // namespace moldau::runtime::real
