// NearestName: finds the known name closest to a mistyped one, for "did you mean" suggestions.
#pragma once

#include <cstddef>
#include <string_view>

namespace moldau::metadata {

class NearestName {
 public:
  explicit NearestName(std::string_view mistyped);
  void consider(std::string_view known);
  // Returns the closest candidate whose edit distance is at most 8 and at most a third of the name's length; otherwise
  // an empty string.
  [[nodiscard]] std::string_view get() const { return nearest_; }

 private:
  std::string_view mistyped_;
  std::size_t best_distance_ = 0;  // a candidate must be closer than this
  std::string_view nearest_;
};

}  // namespace moldau::metadata
