// Detects open transactions that keep read_committed consumers from the records behind them.
#include <fmt/format.h>

#include <algorithm>

#include "base/human_readable.h"
#include "doctor/detectors/consumer_stall.h"
#include "doctor/detectors/detectors.h"
#include "doctor/detectors/formatting.h"

namespace moldau::doctor {

static std::vector<std::string> groups_blocked_by(const ClusterSnapshot& snapshot,
                                                  const BlockingTransaction& transaction) {
  std::vector<std::string> ids;
  for (const auto& [id, group] : snapshot.groups) {
    const auto position = group.positions.find(transaction.partition);
    if (position == group.positions.end() ? is_assigned(group, transaction.partition)
                                          : position->second.next_record && position->second.next_record->is_blocked)
      ids.push_back(id);
  }
  return ids;
}

Findings find_open_transactions(const ClusterSnapshot& snapshot) {
  Findings findings;
  for (const BlockingTransaction& transaction : snapshot.blocking_transactions) {
    const auto& [topic, index] = transaction.partition;
    const int64_t blocked_ms = snapshot.now_ms - transaction.blocked_since_ms;
    // By default, a coordinator aborts a transaction after a minute.
    if (blocked_ms < snapshot.lag_threshold_ms() / 5) continue;
    const std::vector<std::string> groups = groups_blocked_by(snapshot, transaction);
    Finding& finding = findings.emplace_back(
        Finding{.severity = groups.empty() ? Severity::notice : Severity::warning,
                .pitfall = "open transaction",
                .subject = {.topic = topic, .partition = index, .group = groups.empty() ? "" : groups.front()},
                .summary = fmt::format("An open transaction has blocked {} in {} for {}",
                                       groups.empty() ? "read_committed consumers" : "group " + format_list(groups),
                                       format_partition(transaction.partition), format_duration(blocked_ms)),
                .evidence = {fmt::format("It begins at offset {}, with {} behind it", transaction.start_offset,
                                         format_records(transaction.blocked))},
                .remedies = {"If its producer has died, start it again with the same transactional.id, which aborts "
                             "the transaction. Otherwise it ends after transaction.timeout.ms"}});
    if (!transaction.id.empty()) finding.evidence.push_back(fmt::format("Transactional id: {}", transaction.id));
    finding.remedies.push_back(transaction.id.empty()
                                   ? "To find it: moldau transaction list --open"
                                   : fmt::format("To see its timeout: moldau transaction describe {}", transaction.id));
  }
  return findings;
}

}  // namespace moldau::doctor
