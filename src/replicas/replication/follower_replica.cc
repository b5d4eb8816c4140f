#include "replicas/replication/follower_replica.h"

#include "base/backoff_policy.h"

namespace moldau::replication {

using protocol::ErrorCode;

static constexpr int64_t initial_backoff_ms = 50;

FetchPosition FollowerReplica::next_fetch(const LogView& log) const {
  const auto last = log.epochs.latest();
  return {leader_epoch_, log.end, last ? last->epoch : no_leader_epoch, log.start};
}

// Two logs whose records at some offset have the same leader epoch are identical up to that offset (Log Matching, Raft
// paper, section 5.3). A response is therefore still valid if the log end offset and last epoch are unchanged since the
// request.
static bool is_same_position(const FetchPosition& a, const FetchPosition& b) {
  return a.leader_epoch == b.leader_epoch && a.offset == b.offset && a.last_fetched_epoch == b.last_fetched_epoch;
}

static Truncate truncate(Offset to, const LogView& log) { return {to, std::max<int64_t>(0, log.high_watermark - to)}; }

Step FollowerReplica::on_response(const FetchResult& response, const LogView& log, int64_t now_ms) {
  if (!is_same_position(response.position, next_fetch(log))) return Ignore{};
  switch (response.error) {
    case ErrorCode::none:
      break;
    case ErrorCode::offset_out_of_range:
      return ListLeaderOffsets{};
    case ErrorCode::offset_moved_to_tiered_storage:
      return StartAfterRemote{};
    case ErrorCode::fenced_leader_epoch:
      return AwaitMetadata{};
    default:
      return back_off(response.error, now_ms);
  }
  consecutive_failures_ = 0;
  if (response.diverging_epoch) {
    const Offset to = truncation_offset(*response.diverging_epoch, log);
    return truncate(to, log);
  }
  Append step{.leader_high_watermark = response.high_watermark, .leader_log_start = response.log_start};
  // The leader's log start offset may be in the middle of a batch, but the response contains the whole batch.
  const bool is_log_obsolete = log.start == log.end || log.end <= response.log_start;
  if (is_log_obsolete && response.first_batch_offset && *response.first_batch_offset < log.end)
    step.truncate_fully_at = response.first_batch_offset;
  return step;
}

Step FollowerReplica::on_leader_offsets(Offset leader_start, Offset leader_end, const LogView& log, int64_t now_ms) {
  if (leader_end < log.end) return truncate(leader_end, log);
  if (leader_start > log.end) return TruncateFully{leader_start};
  return back_off(ErrorCode::offset_out_of_range, now_ms);  // the leader's log changed in the meantime
}

BackOff FollowerReplica::back_off(ErrorCode reason, int64_t now_ms) {
  // Start with a short backoff: followers often fetch a few milliseconds before a new leader learns of its election.
  return {now_ms + BackoffPolicy{initial_backoff_ms, options_.max_backoff_ms}.delay_ms(consecutive_failures_++),
          reason};
}

Offset truncation_offset(const EpochEnd& diverging, const LogView& log) {
  Offset to = std::min(diverging.end_offset, log.end);
  if (const auto local = log.epochs.end_offset_for(diverging.epoch, log.end)) {
    // The leader's epoch end offset is guaranteed to be a batch boundary in this log only if this log has that epoch
    // too. Otherwise, truncate to the end of the preceding local epoch; the next fetch response shows how much of that
    // epoch matches the leader's log (KIP-279).
    to = local->epoch == diverging.epoch ? std::min(to, local->end_offset) : local->end_offset;
  }
  return to;
}

}  // namespace moldau::replication
