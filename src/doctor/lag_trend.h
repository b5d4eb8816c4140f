// Whether a group is falling behind or catching up. Only the time since its first unconsumed record arrived counts: the
// burst that caused the lag, and the idle hours before it, say nothing about that.
#pragma once

#include <optional>

#include "doctor/cluster_snapshot.h"

namespace moldau::doctor {

struct LagTrend {
  double consumed_per_s = 0;  // in offsets, like the next
  double produced_per_s = 0;
  int64_t behind_ms = 0;  // how long the first unconsumed record had waited at the last commit
};

// The index of the commit from which to measure; null unless there is a later one too.
[[nodiscard]] std::optional<size_t> find_baseline_commit(const ConsumerPosition& position);

// Null if the collector found no baseline.
[[nodiscard]] std::optional<LagTrend> lag_trend(const ClusterSnapshot& snapshot, const PartitionSnapshot& log,
                                                const ConsumerPosition& position);

}  // namespace moldau::doctor
