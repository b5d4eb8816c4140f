#include "tiers/points/expiry.h"

#include <algorithm>

namespace moldau::tiers {

std::vector<KeptPoint> keep_points(const std::vector<KeptPoint>& earlier, bool is_new_point_complete, int64_t now_ms,
                                   int64_t retention_ms) {
  constexpr int64_t hour_ms = 3'600'000;
  constexpr size_t max_recent_points = 600;
  size_t losses_left = 100;
  bool has_complete = is_new_point_complete;
  std::vector<KeptPoint> kept;
  // Of each period the oldest point stays, or the oldest complete one, so that the choice never changes later.
  std::map<std::pair<int64_t, int64_t>, const KeptPoint*> by_period;
  const auto period_of = [now_ms](const KeptPoint& point) {
    const int64_t length_ms = now_ms - point.name.time_ms < 24 * hour_ms ? hour_ms : 6 * hour_ms;
    return std::pair(length_ms, point.name.time_ms / length_ms);
  };
  for (const KeptPoint& point : earlier) {
    if (now_ms - point.name.time_ms > retention_ms) continue;
    const KeptPoint*& chosen = by_period[period_of(point)];
    if (chosen == nullptr || (point.name.is_complete && !chosen->name.is_complete)) chosen = &point;
  }
  for (size_t newer = 0; newer < earlier.size(); ++newer) {
    const KeptPoint& point = earlier[earlier.size() - 1 - newer];
    const int64_t age_ms = now_ms - point.name.time_ms;
    const bool is_newest_complete = point.name.is_complete && !std::exchange(has_complete, true);
    const bool is_loss_kept = point.precedes_loss && losses_left > 0;
    if (is_loss_kept) --losses_left;
    const bool is_recent = age_ms < hour_ms && newer < max_recent_points;
    // A coordinator that is being replaced may still build on the previous point.
    if (newer == 0 || is_newest_complete ||
        (age_ms <= retention_ms && (is_recent || is_loss_kept || by_period[period_of(point)] == &point)))
      kept.push_back(point);
  }
  std::ranges::reverse(kept);
  return kept;
}

bool is_still_needed(const Uuid& id, const Retired& retired, const std::vector<KeptPoint>& kept) {
  const int64_t first_sequence = retired.is_segment ? 0 : sequence_of(id);
  return std::ranges::any_of(kept, [&](const KeptPoint& point) {
    return first_sequence <= point.name.sequence && point.name.sequence <= retired.last_sequence;
  });
}

bool has_unknown_past_expired(const Point& newest, int64_t now_ms, int64_t retention_ms) {
  const int64_t since_ms = newest.unknown_past_since_ms;
  return newest.name.is_complete && now_ms - since_ms > retention_ms &&
         std::ranges::all_of(newest.earlier, [=](const KeptPoint& point) { return point.name.time_ms >= since_ms; });
}

}  // namespace moldau::tiers
