#include "runtime/real/io_pool.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>

namespace moldau::runtime::real {

// Linux applies the nice value to one thread. Ten steps leave it a tenth of a contended core, so it cannot starve.
void lower_thread_priority() {
  const auto thread = static_cast<id_t>(gettid());
  (void)setpriority(PRIO_PROCESS, thread, getpriority(PRIO_PROCESS, thread) + 10);
}

IoPool::IoPool(int io_threads, int compute_threads, Priority priority)
    : max_threads_(std::max(io_threads, 1) + compute_threads),
      priority_(priority),
      lanes_{{{.max_running = std::max(io_threads, 1)},
              {.max_running = std::max(io_threads - 1, 1)},
              {.max_running = compute_threads}}} {}

IoPool::~IoPool() { stop(); }

void IoPool::Queue::push(Work& work) {
  work.next = nullptr;
  (last != nullptr ? last->next : first) = &work;
  last = &work;
  ++queued;
}

IoPool::Work* IoPool::Queue::pop() {
  Work* work = first;
  first = work->next;
  if (first == nullptr) last = nullptr;
  --queued;
  return work;
}

int IoPool::target_thread_count() const {
  int count = 0;
  for (const Queue& lane : lanes_) count += std::min(lane.running + lane.queued, lane.max_running);
  return std::min(count, max_threads_);
}

void IoPool::submit(Work& work, Lane lane) {
  {
    const std::lock_guard lock(mutex_);
    MOLDAU_ASSERT_MSG(!stopping_, "work submitted to the I/O threads after the main task ended");
    lanes_[static_cast<size_t>(lane)].push(work);
    if (std::ssize(threads_) < target_thread_count()) threads_.emplace_back([this] { worker_loop(); });
    if (idle_threads_ == 0) return;
  }
  work_available_.notify_one();  // after unlocking, so that the woken thread does not block on the mutex
}

void IoPool::stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    work_available_.notify_all();
  }
  for (std::thread& thread : threads_) thread.join();
  threads_.clear();
}

void IoPool::worker_loop() {
  if (priority_ == Priority::low) lower_thread_priority();
  std::unique_lock lock(mutex_);
  while (true) {
    const auto lane = std::ranges::find_if(
        lanes_, [](const Queue& queue) { return queue.queued > 0 && queue.running < queue.max_running; });
    if (lane != lanes_.end()) {
      Work* work = lane->pop();
      ++lane->running;
      lock.unlock();
      work->run(*work);
      lock.lock();
      --lane->running;
      // This thread may switch to a higher-priority lane, so wake another thread to fill the freed slot.
      if (lane->queued > 0 && idle_threads_ > 0) work_available_.notify_one();
    } else if (stopping_) {
      return;  // the busy threads will drain their lanes
    } else {
      ++idle_threads_;
      work_available_.wait(lock);
      --idle_threads_;
    }
  }
}

}  // namespace moldau::runtime::real
