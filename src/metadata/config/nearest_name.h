// NearestName: the known name that somebody meant who mistyped it.
#pragma once

#include <cstddef>
#include <string_view>

namespace moldau::metadata {

class NearestName {
 public:
  explicit NearestName(std::string_view mistyped);
  void consider(std::string_view known);
  // The nearest of those considered, with an edit distance up to a third of the name's length, and up to 8; or nothing.
  [[nodiscard]] std::string_view get() const { return nearest_; }

 private:
  std::string_view mistyped_;
  std::size_t least_ = 0;  // the distance from which on a name is too far
  std::string_view nearest_;
};

}  // namespace moldau::metadata
