// Series: the last hour of one figure, such as a topic's throughput. Pure.
//
// Points are numbered from 0. A series has its ring of points only while it is among the largest of its kind
// (keep_largest). Without the ring it still knows its latest value, and since when it has been 0.
#pragma once

#include <array>
#include <cstdint>
#include <limits>
#include <memory>
#include <vector>

namespace moldau::console {

inline constexpr int64_t history_points = 360;
inline constexpr float unknown_value = std::numeric_limits<float>::quiet_NaN();

class Series {
 public:
  Series() = default;
  // The points up to `unknown_until` are unknown, and the later ones are 0 until set() is called.
  explicit Series(int64_t unknown_until) : nonzero_until_(unknown_until) {}

  // Sets the value of the next point: not negative, or unknown_value. keep_largest() stores it.
  void set(float value) { latest_ = value; }
  [[nodiscard]] float latest() const { return latest_; }
  // The largest recent value; older values count less.
  [[nodiscard]] float weight() const { return weight_; }
  [[nodiscard]] bool has_ring() const { return ring_ != nullptr; }
  // The value at one of the last `history_points` stored points, or unknown_value.
  [[nodiscard]] float at(int64_t point) const;
  // Adds the values from `first_point` on to `sums`. An unknown value makes the sum unknown.
  void add_to(std::vector<float>& sums, int64_t first_point) const;

  // Stores the latest value of each series as `point`, and leaves a ring to at most `max_rings` of them. A series that
  // has been 0 for `history_points` needs none.
  friend void keep_largest(std::vector<Series*> all, int64_t point, size_t max_rings);

 private:
  std::unique_ptr<std::array<float, history_points>> ring_;
  int64_t nonzero_until_ = -1;  // the last point that was not 0
  float latest_ = 0;
  float weight_ = 0;
};

void keep_largest(std::vector<Series*> all, int64_t point, size_t max_rings);

}  // namespace moldau::console
