#include "runtime/real/io_pool.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <ctime>

#include "base/crash.h"

namespace moldau::runtime::real {

int64_t monotonic_us() {
  timespec now{};
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1'000'000 + now.tv_nsec / 1000;
}

// Linux applies the nice value to one thread. Ten steps leave it a tenth of a contended core, so it cannot starve.
void lower_thread_priority() {
  const auto thread = static_cast<id_t>(gettid());
  (void)setpriority(PRIO_PROCESS, thread, getpriority(PRIO_PROCESS, thread) + 10);
}

IoPool::IoPool(int max_threads, Priority priority)
    : max_threads_(static_cast<size_t>(std::max(max_threads, 1))), priority_(priority) {}

IoPool::~IoPool() { stop(); }

void IoPool::submit(Work& work) {
  std::unique_lock lock(mutex_);
  MOLDAU_ASSERT_MSG(!stopping_, "work submitted to the I/O threads after the main task ended");
  if (!idle_workers_.empty()) {
    Worker& worker = *idle_workers_.back();
    idle_workers_.pop_back();
    worker.work = &work;
    worker.started_us = monotonic_us();
    lock.unlock();  // so that the woken thread does not block on the mutex
    worker.wakeup.notify_one();
  } else if (workers_.size() < max_threads_) {
    Worker& worker = workers_.emplace_back();
    worker.work = &work;
    worker.started_us = monotonic_us();
    worker.thread = std::thread([this, &worker] { worker_loop(worker); });
  } else {
    work.next = nullptr;
    (first_queued_ == nullptr ? first_queued_ : last_queued_->next) = &work;
    last_queued_ = &work;
  }
}

void IoPool::stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  for (Worker& worker : workers_) {
    worker.wakeup.notify_one();
    if (worker.thread.joinable()) worker.thread.join();
  }
}

int64_t IoPool::oldest_job_us() {
  const std::lock_guard lock(mutex_);
  const int64_t now_us = monotonic_us();
  int64_t oldest_us = 0;
  for (const Worker& worker : workers_)
    if (worker.work != nullptr) oldest_us = std::max(oldest_us, now_us - worker.started_us);
  return oldest_us;
}

int64_t IoPool::without_progress_us() {
  const int64_t oldest_us = oldest_job_us();
  const std::lock_guard lock(mutex_);
  return std::min(oldest_us, monotonic_us() - last_completion_us_);
}

void IoPool::worker_loop(Worker& worker) {
  reserve_crash_stack();
  if (priority_ == Priority::low) lower_thread_priority();
  std::unique_lock lock(mutex_);
  while (true) {
    worker.wakeup.wait(lock, [&] { return worker.work != nullptr || stopping_; });
    if (worker.work == nullptr) return;
    Work& work = *worker.work;
    lock.unlock();
    work.run(work);
    lock.lock();
    worker.work = first_queued_;
    worker.started_us = last_completion_us_ = monotonic_us();
    if (first_queued_ != nullptr)
      first_queued_ = first_queued_->next;
    else
      idle_workers_.push_back(&worker);
    lock.unlock();
    // Only now, or the caller could submit its next job while this thread still counts as busy.
    work.complete(work);
    lock.lock();
  }
}

}  // namespace moldau::runtime::real
