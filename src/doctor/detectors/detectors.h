// Detectors are pure functions from a cluster snapshot to findings. Each detector has its own source file.
#pragma once

#include <vector>

#include "doctor/cluster_snapshot.h"
#include "doctor/finding.h"

namespace moldau::doctor {

using Findings = std::vector<Finding>;

[[nodiscard]] Findings find_unavailable_brokers(const ClusterSnapshot& snapshot);
[[nodiscard]] Findings find_missing_voters(const ClusterSnapshot& snapshot);
[[nodiscard]] Findings find_memory_alarms(const ClusterSnapshot& snapshot);
[[nodiscard]] Findings find_stuck_replicas(const ClusterSnapshot& snapshot);
[[nodiscard]] Findings find_disk_problems(const ClusterSnapshot& snapshot);  // reads only `balance`
[[nodiscard]] Findings find_imbalance(const ClusterSnapshot& snapshot);      // reads only `balance`
[[nodiscard]] Findings find_backup_problems(const ClusterSnapshot& snapshot);
[[nodiscard]] Findings find_mirror_problems(const ClusterSnapshot& snapshot);
[[nodiscard]] Findings find_stalled_uploads(const ClusterSnapshot& snapshot);
[[nodiscard]] Findings find_remote_metadata_problems(const ClusterSnapshot& snapshot);
[[nodiscard]] Findings find_missing_local_retention(const ClusterSnapshot& snapshot);
[[nodiscard]] Findings find_remote_readers(const ClusterSnapshot& snapshot);
[[nodiscard]] Findings find_dead_letters(const ClusterSnapshot& snapshot);
[[nodiscard]] Findings find_stalled_schedules(const ClusterSnapshot& snapshot);
[[nodiscard]] Findings find_ignored_delivery_times(const ClusterSnapshot& snapshot);
[[nodiscard]] Findings find_hanging_transactions(const ClusterSnapshot& snapshot);
[[nodiscard]] Findings find_open_transactions(const ClusterSnapshot& snapshot);
[[nodiscard]] Findings find_expired_timestamps(const ClusterSnapshot& snapshot);
[[nodiscard]] Findings find_unassigned_partitions(const ClusterSnapshot& snapshot);
[[nodiscard]] Findings find_lag(const ClusterSnapshot& snapshot);
[[nodiscard]] Findings find_poison_records(const ClusterSnapshot& snapshot);
[[nodiscard]] Findings find_rebalance_storms(const ClusterSnapshot& snapshot);
[[nodiscard]] Findings find_lost_acknowledgments(const ClusterSnapshot& snapshot);
[[nodiscard]] Findings find_hot_partitions(const ClusterSnapshot& snapshot);
[[nodiscard]] Findings find_mixed_partitioners(const ClusterSnapshot& snapshot);
[[nodiscard]] Findings find_oversized_records(const ClusterSnapshot& snapshot);
[[nodiscard]] Findings find_client_traps(const ClusterSnapshot& snapshot);

// Runs all detectors and returns their findings, most severe first.
[[nodiscard]] Findings diagnose(const ClusterSnapshot& snapshot);
// Whether a finding is more severe than a notice.
[[nodiscard]] bool has_problems(const Findings& findings);
// Whether there are no problems, and everything was examined.
[[nodiscard]] bool is_healthy(const ClusterSnapshot& snapshot, const Findings& findings);

}  // namespace moldau::doctor
