// Detectors are pure functions from a cluster snapshot to findings. Each pitfall has its own source file.
#pragma once

#include <vector>

#include "doctor/facts.h"
#include "doctor/finding.h"

namespace moldau::doctor {

using Findings = std::vector<Finding>;

[[nodiscard]] Findings find_unavailable_brokers(const Facts& facts);
[[nodiscard]] Findings find_missing_voters(const Facts& facts);
[[nodiscard]] Findings find_memory_alarms(const Facts& facts);
[[nodiscard]] Findings find_stuck_replicas(const Facts& facts);
[[nodiscard]] Findings find_dead_letters(const Facts& facts);
[[nodiscard]] Findings find_stalled_schedules(const Facts& facts);
[[nodiscard]] Findings find_ignored_delivery_times(const Facts& facts);
[[nodiscard]] Findings find_lag(const Facts& facts);
[[nodiscard]] Findings find_poison_records(const Facts& facts);
[[nodiscard]] Findings find_rebalance_storms(const Facts& facts);
[[nodiscard]] Findings find_lost_acknowledgments(const Facts& facts);
[[nodiscard]] Findings find_hot_partitions(const Facts& facts);
[[nodiscard]] Findings find_mixed_partitioners(const Facts& facts);
[[nodiscard]] Findings find_oversized_records(const Facts& facts);

// Runs all detectors and returns their findings, most severe first.
[[nodiscard]] Findings diagnose(const Facts& facts);
// Whether no finding is more severe than a notice.
[[nodiscard]] bool is_healthy(const Findings& findings);

}  // namespace moldau::doctor
