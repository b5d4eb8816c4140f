#include "coordinators/coordinator_appender.h"

#include <algorithm>
#include <iterator>

namespace moldau::coordinators {

using protocol::ErrorCode;
using runtime::task;

// How often wait_for_commits() wakes up to check for timeouts and shutdown.
static constexpr int64_t check_interval_us = 500'000;

static int64_t now_us() { return runtime::Shard::current().now_us(); }

CoordinatorAppender::CoordinatorAppender(replicas::Partition& partition, Listener& listener, int64_t commit_timeout_ms)
    : partition_(partition),
      listener_(listener),
      epoch_(partition.leader_epoch()),
      commit_timeout_ms_(commit_timeout_ms) {}

void CoordinatorAppender::write(std::vector<Batch> batches) {
  if (is_closed_) return;
  std::ranges::move(batches, std::back_inserter(unwritten_));
  if (!unwritten_.empty() && !is_writing_) background_.spawn(write_all());
}

void CoordinatorAppender::track_commit(Id id, Offset end) {
  if (is_closed_) return;
  uncommitted_.push_back({id, end, now_us() + commit_timeout_ms_ * 1000});
  if (!is_waiting_for_commits_) background_.spawn(wait_for_commits());
}

task<void> CoordinatorAppender::write_all() {
  is_writing_ = true;
  while (!unwritten_.empty()) {
    Batch next = std::move(unwritten_.front());
    unwritten_.pop_front();
    result<Offset, ErrorCode> end = fail(ErrorCode::message_too_large);
    if (!next.bytes.empty()) end = co_await partition_.append_internal(next.bytes, epoch_, next.options);
    if (is_closed_) break;
    if (end) {
      track_commit(next.id, *end);
    } else if (end.error() == ErrorCode::not_leader_or_follower) {
      handle_leadership_loss();
    } else {
      unwritten_.clear();
      listener_.on_failed(next.id, end.error());
    }
  }
  is_writing_ = false;
}

task<void> CoordinatorAppender::wait_for_commits() {
  is_waiting_for_commits_ = true;
  while (!uncommitted_.empty()) {
    const UncommittedAppend first = uncommitted_.front();
    const ErrorCode error = co_await partition_.wait_committed(first.end, epoch_, now_us() + check_interval_us);
    if (is_closed_) break;
    if (error == ErrorCode::none) {
      uncommitted_.pop_front();
      listener_.on_committed(first.id);
    } else if (error == ErrorCode::not_leader_or_follower || partition_.log().is_offline()) {
      handle_leadership_loss();
    } else {  // a transient flush failure, or slow followers
      report_timeouts();
    }
  }
  is_waiting_for_commits_ = false;
}

void CoordinatorAppender::report_timeouts() {
  // Iterate by index, because the listener may append more batches.
  for (size_t i = 0; i < uncommitted_.size(); ++i) {
    if (uncommitted_[i].deadline_us > now_us()) continue;
    uncommitted_[i].deadline_us = INT64_MAX;
    listener_.on_timed_out(uncommitted_[i].id);
  }
}

bool CoordinatorAppender::check_leadership() {
  if (!is_closed_ && !partition_.is_leader_in(epoch_)) handle_leadership_loss();
  return !is_closed_;
}

void CoordinatorAppender::handle_leadership_loss() {
  end();
  listener_.on_leadership_lost();
}

void CoordinatorAppender::end() {
  is_closed_ = true;
  unwritten_.clear();
  uncommitted_.clear();
}

task<void> CoordinatorAppender::stop() {
  end();
  co_await background_.join();
}

}  // namespace moldau::coordinators
