#include "cli/suggestion.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "base/text.h"
#include "metadata/config/nearest_name.h"

namespace moldau::cli {

namespace {

// Edit distance counts swapped neighbors as two mistakes, which is too many for a short name such as "lsit".
bool differs_by_swap(std::string typed, std::string_view known) {
  const auto first = std::ranges::mismatch(typed, known).in1;
  if (typed.end() - first < 2) return false;
  std::iter_swap(first, first + 1);
  return typed == known;
}

std::vector<std::string_view> similar_names(std::string_view typed, const std::vector<std::string>& known) {
  constexpr size_t min_abbreviation_length = 3;
  constexpr size_t max_suggestions = 3;
  if (std::ranges::find(known, typed) != known.end()) return {};
  metadata::NearestName nearest(typed);
  std::vector<std::string_view> completions;
  for (const std::string& name : known) {
    if (lower_case(name) == lower_case(typed) || differs_by_swap(std::string(typed), name)) return {name};
    nearest.consider(name);
    if (typed.size() >= min_abbreviation_length && name.starts_with(typed)) completions.push_back(name);
  }
  if (!completions.empty() && completions.size() <= max_suggestions) return completions;
  if (nearest.get().empty()) return {};
  return {nearest.get()};
}

}  // namespace

std::string did_you_mean(std::string_view typed, const std::vector<std::string>& known, std::string_view prefix) {
  const auto names = similar_names(typed, known);
  if (names.empty()) return "";
  return fmt::format("Did you mean {}{}?", prefix, fmt::join(names, fmt::format(" or {}", prefix)));
}

}  // namespace moldau::cli
