#include "checker/checker.h"

#include "checker/observed_log.h"

namespace moldau::sim {

std::string_view name_of(Anomaly anomaly) {
  switch (anomaly) {
    case Anomaly::inconsistent_offset:
      return "inconsistent offset";
    case Anomaly::duplicate:
      return "duplicate";
    case Anomaly::lost_write:
      return "lost write";
    case Anomaly::aborted_read:
      return "aborted read";
    case Anomaly::skipped_in_poll:
      return "skipped in a poll";
    case Anomaly::backwards_in_poll:
      return "backwards in a poll";
    case Anomaly::skipped_between_polls:
      return "skipped between polls";
    case Anomaly::backwards_between_polls:
      return "backwards between polls";
    case Anomaly::reordered_send:
      return "reordered send";
    case Anomaly::real_time_order_violation:
      return "real-time order violation";
    case Anomaly::watermark_regression:
      return "watermark regression";
    case Anomaly::commit_ahead_of_processing:
      return "commit ahead of processing";
    case Anomaly::stale_commit:
      return "stale commit";
    case Anomaly::lost_commit:
      return "committed offset lost";
    case Anomaly::phantom_commit:
      return "phantom committed offset";
    case Anomaly::aborted_commit_visible:
      return "aborted offset commit visible";
    case Anomaly::commit_past_unread_record:
      return "committed but never read";
    case Anomaly::owned_twice:
      return "owned twice";
    case Anomaly::wrong_timestamp_lookup:
      return "wrong timestamp lookup";
    case Anomaly::removed_too_early:
      return "removed too early";
    case Anomaly::invalid_last_stable_offset:
      return "invalid last stable offset";
    case Anomaly::torn_transaction:
      return "torn transaction";
    case Anomaly::processed_twice:
      return "processed twice";
    case Anomaly::never_processed:
      return "never processed";
    case Anomaly::delivered_again:
      return "delivered again";
    case Anomaly::locked_twice:
      return "locked twice";
    case Anomaly::never_acknowledged:
      return "never acknowledged";
    case Anomaly::key_order_violation:
      return "key order violation";
    case Anomaly::count:
      break;
  }
  return "?";
}

Verdict check(const History& history, size_t limit) {
  Findings findings(limit);
  const ObservedLogs observed = observe(history);
  check_log(history, observed, findings);
  check_polls(history, observed, findings);
  check_order(history, observed, findings);
  check_watermarks(history, findings);
  check_commits(history, findings);
  check_coverage(history, findings);
  check_memberships(history, findings);
  check_lookups(history, observed, findings);
  check_retention(history, observed, findings);
  check_transactions(history, observed, findings);
  check_processing(history, findings);
  check_share_group(history, findings);
  return findings.take();
}

}  // namespace moldau::sim
