#include "console/api/series.h"

#include <algorithm>
#include <cmath>

namespace moldau::console {

namespace {

constexpr float weight_decay = 0.99F;  // per point
constexpr float min_weight = 1e-3F;    // of a series with an unknown value, which needs a ring to show the gap

size_t ring_slot(int64_t point) { return static_cast<size_t>(point % history_points); }

}  // namespace

float Series::at(int64_t point) const {
  if (ring_ != nullptr) return (*ring_)[ring_slot(point)];
  return point > nonzero_until_ ? 0 : unknown_value;
}

void Series::add_to(std::vector<float>& sums, int64_t first_point) const {
  for (size_t i = 0; i < sums.size(); ++i) {
    const int64_t point = first_point + static_cast<int64_t>(i);
    if (point > nonzero_until_) return;
    sums[i] += at(point);
  }
}

void keep_largest(std::vector<Series*> all, int64_t point, size_t max_rings) {
  // A series with a ring counts double, so that similar series do not take the ring from each other in turn.
  std::vector<std::pair<float, Series*>> ranked;
  for (Series* series : all) {
    const float value = std::isnan(series->latest_) ? min_weight : series->latest_;
    series->weight_ = std::max(value, series->weight_ * weight_decay);
    const bool needs_ring = value > 0 || (series->has_ring() && point - series->nonzero_until_ < history_points);
    if (needs_ring)
      ranked.emplace_back(series->weight_ * (series->has_ring() ? -2.0F : -1.0F), series);
    else
      series->ring_.reset();
  }
  if (ranked.size() > max_rings)
    std::nth_element(ranked.begin(), ranked.begin() + static_cast<ptrdiff_t>(max_rings), ranked.end());
  for (size_t rank = ranked.size(); rank-- > 0;) {  // frees rings before it allocates others
    Series& series = *ranked[rank].second;
    if (rank >= max_rings) {
      series.ring_.reset();
    } else if (!series.has_ring()) {
      auto ring = std::make_unique<std::array<float, history_points>>();
      for (int64_t past = std::max<int64_t>(0, point - history_points); past <= series.nonzero_until_; ++past)
        (*ring)[ring_slot(past)] = unknown_value;
      series.ring_ = std::move(ring);
    }
    if (series.has_ring()) (*series.ring_)[ring_slot(point)] = series.latest_;
    if (series.latest_ != 0) series.nonzero_until_ = point;
  }
}

}  // namespace moldau::console
