// Helpers for broker id lists, such as replicas and the ISR. The lists are short, ordered and free of duplicates.
#pragma once

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <vector>

namespace moldau::controller {

using Brokers = std::vector<int32_t>;

[[nodiscard]] inline bool contains(const Brokers& brokers, int32_t broker) {
  return std::ranges::find(brokers, broker) != brokers.end();
}

[[nodiscard]] inline bool contains_all(const Brokers& brokers, const Brokers& subset) {
  return std::ranges::all_of(subset, [&](int32_t broker) { return contains(brokers, broker); });
}

[[nodiscard]] inline Brokers without(const Brokers& brokers, const Brokers& removed) {
  Brokers rest;
  std::ranges::copy_if(brokers, std::back_inserter(rest), [&](int32_t broker) { return !contains(removed, broker); });
  return rest;
}

}  // namespace moldau::controller
