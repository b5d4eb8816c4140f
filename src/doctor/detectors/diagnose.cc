#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "doctor/detectors/detectors.h"

namespace moldau::doctor {

std::string_view name_of(Severity severity) {
  constexpr std::array<std::string_view, 3> names{"critical", "warning", "notice"};
  return names[static_cast<size_t>(severity)];
}

Findings diagnose(const ClusterSnapshot& snapshot) {
  Findings all;
  for (const auto detector : {find_unavailable_brokers,
                              find_missing_voters,
                              find_memory_alarms,
                              find_disk_problems,
                              find_stuck_replicas,
                              find_remote_metadata_problems,
                              find_stalled_uploads,
                              find_backup_problems,
                              find_mirror_problems,
                              find_hanging_transactions,
                              find_poison_records,
                              find_dead_letters,
                              find_stalled_schedules,
                              find_ignored_delivery_times,
                              find_open_transactions,
                              find_lag,
                              find_unassigned_partitions,
                              find_expired_timestamps,
                              find_rebalance_storms,
                              find_lost_acknowledgments,
                              find_hot_partitions,
                              find_mixed_partitioners,
                              find_oversized_records,
                              find_client_traps,
                              find_imbalance,
                              find_missing_local_retention,
                              find_remote_readers})
    std::ranges::move(detector(snapshot), std::back_inserter(all));
  Findings sorted;
  for (const Severity severity : {Severity::critical, Severity::warning, Severity::notice})
    for (Finding& finding : all)
      if (finding.severity == severity) sorted.push_back(std::move(finding));
  return sorted;
}

bool has_problems(const Findings& findings) {
  return std::ranges::any_of(findings, [](const Finding& finding) { return finding.severity != Severity::notice; });
}

bool is_healthy(const ClusterSnapshot& snapshot, const Findings& findings) {
  return snapshot.not_examined.empty() && !has_problems(findings);
}

}  // namespace moldau::doctor
