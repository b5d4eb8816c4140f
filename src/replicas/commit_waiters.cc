#include "replicas/commit_waiters.h"

namespace moldau::replicas {

using protocol::ErrorCode;
using runtime::task;

task<ErrorCode> CommitWaiters::wait(Offset end, int64_t deadline_us) {
  Waiter waiter{.end = end};
  auto position = waiters_.end();
  while (position != waiters_.begin() && (*std::prev(position))->end > end) --position;
  position = waiters_.insert(position, &waiter);
  while (!waiter.outcome) {
    const bool was_signaled = co_await waiter.done.wait_until(deadline_us);
    if (was_signaled || waiter.outcome) continue;
    waiters_.erase(position);
    co_return ErrorCode::request_timed_out;
  }
  co_return *waiter.outcome;
}

void CommitWaiters::finish(Waiter& waiter, ErrorCode outcome) {
  waiter.outcome = outcome;
  waiter.done.notify_all();
}

void CommitWaiters::complete_up_to(Offset high_watermark) {
  while (!waiters_.empty() && waiters_.front()->end <= high_watermark) {
    finish(*waiters_.front(), ErrorCode::none);
    waiters_.pop_front();
  }
}

void CommitWaiters::fail_all(ErrorCode error) {
  for (Waiter* waiter : std::exchange(waiters_, {})) finish(*waiter, error);
}

}  // namespace moldau::replicas
