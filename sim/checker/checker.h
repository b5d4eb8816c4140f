// The checker: finds anomalies in a history of client operations. It is deterministic and does no I/O.
//
// The rules follow Jepsen's checker for Kafka (tests/kafka.clj) and add checks for real-time order, stability,
// monotonic watermarks, committed offsets, group memberships, lookups by time, retention, and transactions. Gaps
// between offsets alone are not an anomaly, because transaction markers and compaction leave gaps.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "checker/history.h"

namespace moldau::sim {

enum class Anomaly : uint8_t {
  inconsistent_offset,  // two values at one offset
  duplicate,            // one value at two offsets
  lost_write,           // a value was acknowledged or read, but is missing at the end
  aborted_read,         // a consumer read a value whose write failed
  skipped_in_poll,      // one poll skipped a value that is in the log
  backwards_in_poll,
  skipped_between_polls,
  backwards_between_polls,
  reordered_send,             // a process's later value has a lower offset than its earlier one
  real_time_order_violation,  // an operation started after another had ended, but got a lower offset
  watermark_regression,
  commit_ahead_of_processing,
  stale_commit,                // a commit of an old generation succeeded after a newer generation had started
  lost_commit,                 // a coordinator returned an older offset than one that it had acknowledged
  phantom_commit,              // a coordinator returned an offset that was never committed
  aborted_commit_visible,      // a coordinator returned an offset whose commit, or its transaction, had failed
  commit_past_unread_record,   // a group committed past a record that none of its consumers had read
  owned_twice,                 // two members had the same partition at the same time
  wrong_timestamp_lookup,      // a timestamp lookup did not return the first record at or after that time
  removed_too_early,           // records were deleted that retention should have kept
  invalid_last_stable_offset,  // the LSO is above the high watermark, or below it without transactions
  torn_transaction,            // only part of an operation took effect
  processed_twice,             // a group derived two values from the same input
  never_processed,             // a group committed past a record that it never processed
  delivered_again,             // a share group received a record that was already accepted or rejected
  locked_twice,                // two members of a share group had a lock on the same record
  never_acknowledged,          // a share group moved past a record that was never accepted or rejected
  key_order_violation,         // a record was delivered before an earlier same-key record completed
  count,                       // not an anomaly
};

[[nodiscard]] std::string_view name_of(Anomaly anomaly);

struct Finding {
  Anomaly anomaly;
  std::string text;  // the values, offsets and times involved
};

struct Verdict {
  std::vector<Finding> findings;
  std::map<Anomaly, size_t> checks;  // how often the history gave an occasion to look for each anomaly
};

// Returns all anomalies, but at most `limit` of each kind.
[[nodiscard]] Verdict check(const History& history, size_t limit = 10);

}  // namespace moldau::sim
