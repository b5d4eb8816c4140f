// LogIntegrity: verifies a Log, and changes what it believes about its own corruption and completeness. See
// docs/internals/corruption.md and scrubbing.md.
//
// Call on the log's shard.
#pragma once

#include "storage/log/log.h"

namespace moldau::storage {

class LogIntegrity {
 public:
  // Reads and verifies a whole segment, quarantines (stops serving) corrupt ranges and rebuilds invalid indexes.
  // Returns false if verification was canceled, or if the segment was removed or the log truncated concurrently.
  static runtime::task<log_result<bool>> verify_segment(Log& log, SegmentPtr segment,
                                                        const SegmentVerificationOptions& options);
  // The corrupt ranges, in offset order.
  [[nodiscard]] static std::vector<QuarantinedRange> quarantined_ranges(const Log& log);
  // Truncates to the base offset of the first corrupt segment, or fully if the log is compacted. The log is then marked
  // incomplete.
  static runtime::task<log_result<>> truncate_corruption(Log& log, LeaderEpoch leader_epoch);
  // The ranges [first, second) without a segment's batches, from where the log needs truncation.
  static runtime::task<log_result<std::vector<std::pair<Offset, Offset>>>> find_suspected_gaps(Log& log);
  // Call after a repair. A transaction in an old producer snapshot stays open while its segment is corrupt, although
  // compaction may have removed its records and its marker.
  static runtime::task<log_result<>> close_compacted_transactions(Log& log);
  // Call if the leader has no records in those ranges either. Has no effect if corruption has been found since.
  static runtime::task<> dismiss_suspicion(Log& log);
  // Records that a power loss may have taken records that the log knows nothing of.
  static void expect_lost_tail(Log& log) {
    log.state_.corruption.lost_tail_end = std::max(log.corruption().lost_tail_end, Offset(0));
  }
  // Call when no replica has more of the records that a power loss has taken. Logs how many are lost.
  static void accept_lost_tail(Log& log);
  // What accept_data_loss() would give up, or empty if nothing. Excludes what stays quarantined, and a tail that was
  // not promised to survive a power loss.
  [[nodiscard]] static std::string describe_loss(const Log& log, bool is_durable);
  // Whether the shutdown before this log was opened may have taken unflushed records.
  [[nodiscard]] static bool had_power_loss(const Log& log) {
    return !log.state_.options.had_clean_shutdown && !log.state_.options.crashed_without_reboot;
  }
  // Call when the replica has caught up with a leader or won an unclean leader election.
  static void mark_complete(Log& log);
  // Clears the corruption state, accepting the data loss. Call when there is no other replica to repair from.
  static void accept_data_loss(Log& log) {
    accept_lost_tail(log);
    mark_complete(log);
    log.state_.corruption = {};
  }
  // Records that this replica has all committed records or is empty.
  static void mark_caught_up(Log& log) {
    log.last_caught_up_ = {log.expiry_now_ms(), log.config().delete_retention_ms};
  }
  // Whether the last mark_caught_up() was within delete.retention.ms, so that other replicas still have every tombstone
  // and transaction marker written since.
  [[nodiscard]] static bool was_recently_caught_up(const Log& log);
  // Sets whether each append also writes the log end offset to `moldau.end`, so that after a process crash a lost log
  // tail can be detected without querying another replica.
  static void set_persist_end_offset(Log& log, bool enabled);
  // Returns this log's entry for the log directory's seal (integrity checkpoint, see seal.h).
  [[nodiscard]] static LogSeal seal(const Log& log);
};

}  // namespace moldau::storage
