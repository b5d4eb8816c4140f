#include "raft/fetch_position.h"

namespace moldau::raft {

FetchVerdict check_fetch_position(Offset offset, LeaderEpoch last_epoch, const LeaderLog& log) {
  // An empty follower catches up faster from a snapshot.
  if (offset == Offset(0) && log.newest_snapshot) return {.diverging = std::nullopt, .snapshot = log.newest_snapshot};
  if (offset == Offset(0) && log.start == Offset(0)) return {};
  if (log.start_snapshot) {
    const LeaderEpoch before_start = log.start_snapshot->epoch;
    const bool has_other_records = offset == log.start && last_epoch != before_start;
    if (offset < log.start || has_other_records || last_epoch < before_start)
      return {.diverging = std::nullopt, .snapshot = log.newest_snapshot};
  }
  EpochEnd end = log.end_of_epoch(last_epoch).value_or(EpochEnd{log.last_epoch, log.end});
  // An epoch between the start snapshot's epoch and the log's first epoch has no records here, so use the snapshot's.
  if (log.start_snapshot && end == EpochEnd{last_epoch, log.start}) end.epoch = log.start_snapshot->epoch;
  // Log matching (Raft paper, section 5.3): logs with the same epoch at the same offset are identical up to there.
  if (end.epoch != last_epoch || end.end_offset < offset) return {.diverging = end, .snapshot = std::nullopt};
  return {};
}

}  // namespace moldau::raft
