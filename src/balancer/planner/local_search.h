// A local search that evens out weighted items across brokers. The planner runs it on replicas, and then on leaders.
//
// A broker incurs a penalty for each dimension in which its load is outside a band around the mean. Every step moves
// one item or swaps two, and lowers the total penalty. The search therefore terminates, and does not change its own
// result when it is run again. Pure and deterministic; see docs/internals/balancer.md.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace moldau::balancer {

enum Dimension : uint8_t { by_count, by_size, by_traffic };
inline constexpr std::array dimensions{by_count, by_size, by_traffic};
using Weight = std::array<int64_t, dimensions.size()>;  // 1, bytes, bytes per second

struct Item {
  size_t partition = 0;
  size_t broker = 0;
  Weight weight{};
};

struct Tolerance {
  int32_t percent = 10;          // the accepted deviation of a broker's load from the mean
  double min_efficiency = 0.01;  // the penalty that a step must remove, relative to what it moves
  double min_gain = 0;           // the planner discards a search whose SearchResult::gain is lower
};

struct SearchResult {
  bool is_even = true;  // every broker ends within the tolerance
  double gain = 0;      // the penalty removed; about 0.1 if one load has come closer to its band by 10% of the mean
};

// The placement that the search changes.
class SearchSpace {
 public:
  virtual ~SearchSpace() = default;
  [[nodiscard]] virtual bool can_move(const Item& item, size_t to) const = 0;
  // Whether moving `item`, and `swapped` in the other direction if it is not null, leaves their topics spread out.
  [[nodiscard]] virtual bool keeps_topics_spread(const Item& item, size_t to, const Item* swapped) const = 0;
  // Breaks ties between similar moves: from -1 (avoid) to 1 (prefer).
  [[nodiscard]] virtual double preference(const Item& item, size_t to) const = 0;
  virtual void move(const Item& item, size_t to) = 0;
  // Whether moves cost nothing and never rule each other out. The search then also tries chains of moves.
  [[nodiscard]] virtual bool are_moves_free() const = 0;
};

// Moves items among `brokers` until each is within `tolerance` of the mean in every dimension, or no step
// helps. Even counts take precedence. Every item must be on one of `brokers`.
SearchResult even_out(SearchSpace& space, std::vector<Item> items, const std::vector<size_t>& brokers,
                      Tolerance tolerance);

}  // namespace moldau::balancer
