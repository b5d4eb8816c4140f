#include "doctor/lag_trend.h"

#include <algorithm>

namespace moldau::doctor {

std::optional<size_t> find_baseline_commit(const ConsumerPosition& position) {
  constexpr int64_t burst_ms = 2'000;
  constexpr int64_t min_period_ms = 2'000;
  constexpr int64_t max_period_ms = 120'000;
  if (!position.next_record || position.commits.size() < 2) return std::nullopt;
  const int64_t last_ms = position.commits.back().time_ms;
  const int64_t previous_ms = position.commits[position.commits.size() - 2].time_ms;
  const int64_t since_ms =
      std::max(position.next_record->arrival_ms + burst_ms, std::min(last_ms - max_period_ms, previous_ms));
  const auto first =
      std::ranges::find_if(position.commits, [&](const Commit& commit) { return commit.time_ms >= since_ms; });
  if (first == position.commits.end() || last_ms - first->time_ms < min_period_ms) return std::nullopt;
  return static_cast<size_t>(first - position.commits.begin());
}

std::optional<LagTrend> lag_trend(const ClusterSnapshot& snapshot, const PartitionSnapshot& log,
                                  const ConsumerPosition& position) {
  if (position.baseline_end < 0 || !position.next_record) return std::nullopt;
  const Commit& first = position.commits[position.baseline_commit];
  const Commit& last = position.commits.back();
  const auto per_second = [](int64_t from, int64_t to, int64_t elapsed_ms) {
    return std::max(0.0, static_cast<double>(to) - static_cast<double>(from)) * 1000 /
           static_cast<double>(std::max<int64_t>(elapsed_ms, 1));
  };
  return LagTrend{.consumed_per_s = per_second(first.offset, last.offset, last.time_ms - first.time_ms),
                  .produced_per_s = per_second(position.baseline_end, log.end, snapshot.now_ms - first.time_ms),
                  .behind_ms = last.time_ms - position.next_record->arrival_ms};
}

}  // namespace moldau::doctor
