#include "metadata/config/nearest_name.h"

#include <algorithm>

namespace moldau::metadata {
namespace {

constexpr std::size_t max_name_length = 128;
constexpr std::size_t distance_cutoff = 9;

// Returns the edit distance, capped at `limit` (at most `distance_cutoff`), so only a band around the matrix diagonal
// is computed. Coverage instrumentation is disabled because these comparisons are useless to fuzzers and tracing them
// would dominate the run time. For the same reason, the loop avoids standard library templates, which would be
// instrumented.
[[clang::no_sanitize("coverage")]] std::size_t edit_distance(std::string_view a, std::string_view b,
                                                             std::size_t limit) {
  const std::size_t a_size = a.size();
  const std::size_t b_size = b.size();
  if ((a_size > b_size ? a_size - b_size : b_size - a_size) >= limit) return limit;
  const char* const a_text = a.data();
  const char* const b_text = b.data();
  std::size_t row[max_name_length + distance_cutoff + 1];
  for (std::size_t j = 0; j <= b_size; ++j) row[j] = j;
  for (std::size_t i = 1; i <= a_size; ++i) {
    const std::size_t from = i > limit ? i - limit : 1;
    const std::size_t to = i + limit < b_size ? i + limit : b_size;
    std::size_t diagonal = row[from - 1];
    row[from - 1] = from == 1 ? i : limit;
    std::size_t row_min = row[from - 1];
    for (std::size_t j = from; j <= to; ++j) {
      std::size_t distance = diagonal + (a_text[i - 1] == b_text[j - 1] ? 0 : 1);
      diagonal = row[j];
      if (row[j] + 1 < distance) distance = row[j] + 1;
      if (row[j - 1] + 1 < distance) distance = row[j - 1] + 1;
      row[j] = distance;
      if (distance < row_min) row_min = distance;
    }
    if (row_min >= limit) return limit;
  }
  return row[b_size] < limit ? row[b_size] : limit;
}

}  // namespace

NearestName::NearestName(std::string_view mistyped) : mistyped_(mistyped) {
  if (!mistyped.empty() && mistyped.size() <= max_name_length)
    best_distance_ = std::min(mistyped.size() / 3 + 1, distance_cutoff);
}

void NearestName::consider(std::string_view known) {
  const std::size_t distance = edit_distance(mistyped_, known, best_distance_);
  if (distance >= best_distance_) return;
  best_distance_ = distance;
  nearest_ = known;
}

}  // namespace moldau::metadata
