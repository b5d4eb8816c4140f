#include "runtime/real/event_shard.h"

#include <sys/eventfd.h>

namespace moldau::runtime::real {

EventShard::EventShard(int index)
    : Shard(index),
      epoll_(epoll_create1(EPOLL_CLOEXEC)),
      wakeup_fd_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      now_us_(monotonic_us()) {
  MOLDAU_ASSERT_MSG(epoll_.valid() && wakeup_fd_.valid(), "cannot create an epoll or eventfd descriptor");
  // Each write to the eventfd triggers a new edge, so its counter never needs to be read.
  epoll_event event{.events = EPOLLIN | EPOLLET, .data = {.ptr = nullptr}};
  MOLDAU_ASSERT(epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, wakeup_fd_.get(), &event) == 0);
}

int64_t EventShard::read_clock_us() const { return monotonic_us(); }

void EventShard::post(Job job) {
  if (current_or_null() == this) {
    ready_.push_back({nullptr, std::move(job)});
    return;
  }
  {
    const std::lock_guard lock(posted_mutex_);
    posted_.push_back(std::move(job));
    has_posted_.store(true, std::memory_order_seq_cst);
  }
  // Dekker's pattern: the shard sets `asleep_` and then checks for posted jobs, while this thread posts and then checks
  // `asleep_`. At least one side sees the other's write, so no wakeup is lost.
  if (asleep_.load(std::memory_order_seq_cst) && asleep_.exchange(false)) {
    const uint64_t one = 1;
    [[maybe_unused]] const ssize_t written = ::write(wakeup_fd_.get(), &one, sizeof one);
  }
}

void EventShard::stop() {
  post([this] { stopping_ = true; });
}

bool EventShard::watch(int descriptor, uint32_t events, Pollable& pollable) {
  epoll_event event{.events = events | EPOLLET, .data = {.ptr = &pollable}};
  return epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, descriptor, &event) == 0;
}

void EventShard::unwatch(int descriptor) { epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, descriptor, nullptr); }

MutableByteView EventShard::scratch() {
  if (!scratch_) scratch_ = std::make_unique_for_overwrite<std::byte[]>(scratch_size_bytes);
  return {scratch_.get(), scratch_size_bytes};
}

void EventShard::drain_posted() {
  if (!has_posted_.load(std::memory_order_acquire)) return;
  {
    const std::lock_guard lock(posted_mutex_);
    drained_.swap(posted_);
    has_posted_.store(false, std::memory_order_relaxed);
  }
  for (Job& job : drained_) ready_.push_back({nullptr, std::move(job)});
  drained_.clear();
}

void EventShard::run_timers() {
  if (timers_.next_deadline_us() > now_us_) return;
  set_current(this);
  const uint64_t limit = timers_.next_sequence();
  while (Job job = timers_.take_due(now_us_, limit)) job();
  set_current(nullptr);
}

void EventShard::resume(std::coroutine_handle<> coroutine) {
  set_current(this);
  coroutine.resume();
  set_current(nullptr);
}

void EventShard::run_ready_jobs() {
  set_current(this);
  running_.swap(ready_);
  for (Ready& item : running_) {
    if (item.coroutine) {
      item.coroutine.resume();
    } else {
      item.job();
      item.job = nullptr;
    }
  }
  running_.clear();
  set_current(nullptr);
}

}  // namespace moldau::runtime::real
