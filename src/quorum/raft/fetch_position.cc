#include "quorum/raft/fetch_position.h"

namespace moldau::raft {

FetchValidation check_fetch_position(Offset offset, LeaderEpoch last_epoch, const LeaderLog& log) {
  // An empty follower catches up faster from a snapshot.
  if (offset == Offset(0) && log.latest_snapshot) return {.diverging = std::nullopt, .snapshot = log.latest_snapshot};
  if (offset == Offset(0) && log.start == Offset(0)) return {};
  if (log.start_snapshot) {
    const LeaderEpoch snapshot_epoch = log.start_snapshot->epoch;
    const bool diverges_before_start = offset == log.start && last_epoch != snapshot_epoch;
    if (offset < log.start || diverges_before_start || last_epoch < snapshot_epoch)
      return {.diverging = std::nullopt, .snapshot = log.latest_snapshot};
  }
  EpochEnd end = log.end_of_epoch(last_epoch).value_or(EpochEnd{log.last_epoch, log.end});
  // If the follower's last epoch falls between the start snapshot's epoch and the log's first epoch, the leader has no
  // records from it. Report the snapshot's epoch as the last common epoch.
  if (log.start_snapshot && end == EpochEnd{last_epoch, log.start}) end.epoch = log.start_snapshot->epoch;
  // Log matching (Raft paper, section 5.3): two logs with the same epoch at the same offset are identical up to that
  // offset.
  if (end.epoch != last_epoch || end.end_offset < offset) return {.diverging = end, .snapshot = std::nullopt};
  return {};
}

}  // namespace moldau::raft
