#include "runtime/real/event_loop.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "base/log.h"
#include "runtime/real/loop_threads.h"

namespace moldau::runtime::real {

namespace {

constexpr int64_t long_iteration_us = 10'000;
constexpr int64_t warning_interval_us = 1'000'000;
constexpr int max_rounds_per_iteration = 32;
constexpr int max_events_per_poll = 128;
constexpr long epoll_pwait2_syscall = 441;  // syscall number on x86-64 and arm64; no wrapper before glibc 2.35

// Waits for events until deadline_us; INT64_MAX waits indefinitely, a deadline up to now_us does not wait.
int wait_for_events(int epoll, epoll_event* events, int64_t deadline_us, int64_t now_us) {
  if (deadline_us <= now_us) return epoll_wait(epoll, events, max_events_per_poll, 0);
  if (deadline_us == INT64_MAX) return epoll_wait(epoll, events, max_events_per_poll, -1);
  const int64_t wait_us = deadline_us - now_us;
  static std::atomic<bool> has_pwait2{true};
  if (has_pwait2.load(std::memory_order_relaxed)) {
    const timespec timeout{.tv_sec = wait_us / 1'000'000, .tv_nsec = wait_us % 1'000'000 * 1000};
    const auto count =
        static_cast<int>(syscall(epoll_pwait2_syscall, epoll, events, max_events_per_poll, &timeout, nullptr, 0));
    if (count >= 0 || (errno != ENOSYS && errno != EPERM)) return count;
    has_pwait2 = false;  // kernel before 5.11, or a sandbox without this call
  }
  return epoll_wait(epoll, events, max_events_per_poll,
                    static_cast<int>(std::min<int64_t>((wait_us + 999) / 1000, 1 << 30)));
}

void record_events(const epoll_event* events, int count) {
  MOLDAU_ASSERT(count >= 0 || errno == EINTR);
  for (int i = 0; i < count; ++i)
    if (auto* pollable = static_cast<Pollable*>(events[i].data.ptr)) pollable->on_events(events[i].events);
}

}  // namespace

// The attached shard's epoll set is registered level-triggered, because one epoll_wait call may not drain all of its
// events.
bool EventLoop::attach(EventShard& shard) {
  epoll_event event{.events = EPOLLIN, .data = {.ptr = static_cast<Pollable*>(&attached_.emplace_back(shard))}};
  if (epoll_ctl(primary_.epoll_.get(), EPOLL_CTL_ADD, shard.epoll_.get(), &event) != 0) {
    attached_.pop_back();
    return false;
  }
  shards_.push_back(&shard);
  return true;
}

void EventLoop::detach(EventShard& shard) {
  primary_.unwatch(shard.epoll_.get());
  std::erase(shards_, &shard);
  attached_.remove_if([&shard](const AttachedShard& attached) { return &attached.shard == &shard; });
}

void EventLoop::AttachedShard::on_events(uint32_t) {
  [[clang::uninitialized]] epoll_event events[max_events_per_poll];
  record_events(events, epoll_wait(shard.epoll_.get(), events, max_events_per_poll, 0));
}

bool EventLoop::is_stopped() const {
  return primary_.stopping_ && !primary_.has_work() && !primary_.has_posted_.load();
}

int64_t EventLoop::busy_us(int64_t now_us) const {
  const int64_t busy_us = busy_us_.load(std::memory_order_relaxed);
  return busy_us < 0 ? busy_us + now_us : busy_us;
}

bool EventLoop::run_iteration(int64_t deadline_us) {
  wait(deadline_us);
  const int64_t started_us = monotonic_us();
  const int64_t busy_before_us = busy_us(started_us);  // includes an iteration that a blocked thread left
  busy_us_.store(busy_before_us - started_us, std::memory_order_relaxed);
  for (EventShard* shard : shards_) {
    shard->now_us_ = started_us;
    shard->run_timers();
  }
  for (int i = 0; i < max_rounds_per_iteration; ++i) {
    const Round round = run_round();
    if (round == Round::taken_over) return false;
    if (round == Round::idle || primary_.is_time_slice_expired(EventShard::send_time_slice_us)) break;
  }
  now_us_ = monotonic_us();
  busy_us_.store(busy_before_us + now_us_ - started_us, std::memory_order_relaxed);
  if (now_us_ - started_us >= long_iteration_us) [[unlikely]]
    report_long_iteration(now_us_ - started_us);
  return true;
}

// Runs each shard's ready jobs once, followed by their disk calls. Jobs posted during a round run in the next
// round, regardless of shard order. All appends of a Produce request therefore happen in the same round, and a fetch
// that wakes up sees all of those appends.
EventLoop::Round EventLoop::run_round() {
  for (EventShard* shard : shards_) shard->drain_posted();
  Round round = Round::idle;
  for (EventShard* shard : shards_) {
    if (!shard->has_work()) continue;
    shard->run_ready_jobs();
    if (!run_disk_calls(*shard)) return Round::taken_over;
    round = Round::busy;
  }
  return round;
}

bool EventLoop::run_disk_calls(EventShard& shard) {
  while (shard.first_call_ != nullptr) {
    auto& call = static_cast<DiskCall&>(*std::exchange(shard.first_call_, shard.first_call_->next));
    DiskThreads& disk = *call.disk;
    if (disk.blocked_calls > 0) {
      disk.quick.submit(call);
      continue;
    }
    called_disk_.store(&disk, std::memory_order_relaxed);
    uint64_t calls = ++disk_calls_;
    if (threads_ != nullptr) threads_->arm();
    call.run(call);
    if (!disk_calls_.compare_exchange_strong(calls, calls + 1)) {
      disk.end_blocked_call();
      call.complete(call);
      return false;
    }
    shard.resume(call.caller);
  }
  return true;
}

bool EventLoop::take_from_blocked_thread(uint64_t calls) {
  if (calls % 2 == 0 || !disk_calls_.compare_exchange_strong(calls, calls + 1)) return false;
  called_disk_.load(std::memory_order_relaxed)->begin_blocked_call();
  log_warning("a write has blocked the thread of shard {}; another thread takes over", primary_.index());
  return true;
}

void EventLoop::wait(int64_t deadline_us) {
  for (EventShard* shard : shards_) {
    if (!shard->has_work()) shard->asleep_.store(true, std::memory_order_seq_cst);  // see EventShard::post
    if (shard->has_work() || shard->has_posted_.load(std::memory_order_seq_cst)) {
      deadline_us = 0;
      break;
    }
    deadline_us = std::min(deadline_us, shard->timers_.next_deadline_us());
  }
  [[clang::uninitialized]] epoll_event events[max_events_per_poll];
  const int count = wait_for_events(primary_.epoll_.get(), events, deadline_us, monotonic_us());
  for (EventShard* shard : shards_) shard->asleep_.store(false, std::memory_order_relaxed);
  record_events(events, count);
}

void EventLoop::report_long_iteration(int64_t duration_us) {
  ++long_iterations_;
  if (now_us_ < next_warning_us_) return;
  next_warning_us_ = now_us_ + warning_interval_us;
  log_warning("an event loop iteration on shard {} took {} ms; {} iterations so far took over {} ms", primary_.index(),
              duration_us / 1000, long_iterations_, long_iteration_us / 1000);
}

}  // namespace moldau::runtime::real
