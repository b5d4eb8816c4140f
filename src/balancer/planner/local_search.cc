#include "balancer/planner/local_search.h"

#include <algorithm>
#include <cmath>
#include <optional>
#include <utility>

namespace moldau::balancer {

namespace {

template <class T>
using PerDimension = std::array<T, dimensions.size()>;
using ItemId = uint32_t;

// Smaller deviations from the mean are noise, however small the mean is.
constexpr PerDimension<double> negligible_load{0, 256 << 10, 128 << 10};
constexpr PerDimension<double> importance{1, 1, 0.5};  // traffic is only an estimate
constexpr PerDimension<double> move_cost{1, 2, 0.5};
constexpr double rounding_error = 1e-12;

// These bound the work per step, so that it does not grow with the number of partitions.
constexpr size_t partners_per_step = 2;
constexpr size_t extreme_candidates = 6;
constexpr size_t sampled_candidates = 24;
constexpr size_t max_scanned_items = 200;

struct Band {
  double low = 0;
  double high = 0;
  double scale = 0;  // converts a load to a multiple of the mean

  // Positive above the band, and negative below it.
  [[nodiscard]] double excess(int64_t load) const {
    const auto value = static_cast<double>(load);
    return (value - std::clamp(value, low, high)) * scale;
  }
  // The square evens out brokers that are on the same side of the band, as in racks of different sizes.
  [[nodiscard]] double penalty(int64_t load) const {
    const double distance = std::abs(excess(load));
    return distance + distance * distance;
  }
};

Band band_around(double mean, Dimension dimension, int32_t tolerance_percent) {
  const double slack = std::max(mean * tolerance_percent / 100, negligible_load[dimension]);
  Band band{.low = mean - slack, .high = mean + slack, .scale = 1 / std::max({mean, slack, 1.0})};
  if (dimension == by_count) {
    band.low = std::min(std::ceil(band.low), std::floor(mean));
    band.high = std::max(std::floor(band.high), std::ceil(mean));
  }
  return band;
}

class LocalSearch {
 public:
  LocalSearch(SearchSpace& space, std::vector<Item> items, const std::vector<size_t>& brokers, Tolerance tolerance)
      : space_(space),
        items_(std::move(items)),
        brokers_(brokers),
        bins_(std::ranges::max(brokers) + 1),
        min_efficiency_(tolerance.min_efficiency) {
    for (const Dimension dimension : dimensions) {
      int64_t total = 0;
      for (ItemId id = 0; id < items_.size(); ++id) {
        const Item& item = items_[id];
        total += item.weight[dimension];
        bins_[item.broker].load[dimension] += item.weight[dimension];
        if (dimension != by_count) bins_[item.broker].sorted_by(dimension).push_back(id);
      }
      bands_[dimension] =
          band_around(static_cast<double>(total) / static_cast<double>(brokers.size()), dimension, tolerance.percent);
    }
    for (Bin& bin : bins_) {
      bin.initial_load = bin.load;
      for (const Dimension dimension : {by_size, by_traffic})
        std::ranges::sort(bin.sorted_by(dimension), {}, [&](ItemId id) { return sort_key(id, dimension); });
    }
  }

  // Improves the worst broker until all are within their bands or stuck. Returns whether anything has moved, in which
  // case another sweep may succeed where this one was stuck.
  bool sweep() {
    for (Bin& bin : bins_) {
      bin.is_stuck = {};
      bin.is_exhausted_partner.assign(bins_.size(), {});
    }
    bool has_moved = false;
    while (const auto outlier = worst_outlier()) {
      if (take_best_step(*outlier) || move_along_chain(*outlier))
        has_moved = true;
      else
        bins_[outlier->broker].is_stuck[outlier->dimension] = true;
    }
    return has_moved;
  }

  [[nodiscard]] SearchResult result() const {
    SearchResult outcome;
    for (const Bin& bin : bins_)
      for (const Dimension dimension : dimensions) {
        const Band& band = bands_[dimension];
        outcome.gain += band.penalty(bin.initial_load[dimension]) - band.penalty(bin.load[dimension]);
        if (bin.is_stuck[dimension]) outcome.is_even = false;
      }
    return outcome;
  }

 private:
  struct Bin {
    Weight initial_load{};
    Weight load{};
    std::array<std::vector<ItemId>, 2> items;  // in ascending order of size, and of traffic
    PerDimension<bool> is_stuck{};
    std::vector<PerDimension<bool>> is_exhausted_partner;

    std::vector<ItemId>& sorted_by(Dimension dimension) { return items[dimension == by_traffic ? 1 : 0]; }
  };
  struct Outlier {
    size_t broker;
    Dimension dimension;
    bool is_overloaded;

    // The source and the destination of a move between the outlier's side and the partner's side.
    [[nodiscard]] std::pair<size_t, size_t> direction(size_t own, size_t partner) const {
      return is_overloaded ? std::pair(own, partner) : std::pair(partner, own);
    }
  };
  struct Step {
    ItemId item;
    size_t to;
    std::optional<ItemId> swapped;
    double score = 0;
  };

  // Multiplying by an odd constant scatters equal items, so that a sample covers many topics.
  [[nodiscard]] std::pair<int64_t, uint64_t> sort_key(ItemId id, Dimension dimension) const {
    return {items_[id].weight[dimension], items_[id].partition * 0x9E37'79B9'7F4A'7C15ULL};
  }

  [[nodiscard]] std::optional<Outlier> worst_outlier() const {
    std::optional<Outlier> worst;
    double worst_distance = 0;
    for (const size_t broker : brokers_)
      for (const Dimension dimension : dimensions) {
        const double excess = bands_[dimension].excess(bins_[broker].load[dimension]) * importance[dimension];
        if (std::abs(excess) <= worst_distance || bins_[broker].is_stuck[dimension]) continue;
        worst = Outlier{broker, dimension, excess > 0};
        worst_distance = std::abs(excess);
      }
    return worst;
  }

  // Prefers partners at the opposite extreme, because one move then improves two brokers.
  bool take_best_step(const Outlier& outlier) {
    Bin& bin = bins_[outlier.broker];
    std::vector<std::pair<int64_t, size_t>> partners;
    for (const size_t partner : brokers_) {
      const auto [from, to] = outlier.direction(outlier.broker, partner);
      const int64_t gap = bins_[from].load[outlier.dimension] - bins_[to].load[outlier.dimension];
      if (gap > 0 && !bin.is_exhausted_partner[partner][outlier.dimension]) partners.emplace_back(gap, partner);
    }
    std::optional<Step> best;
    for (size_t found = 0; found < partners_per_step && !partners.empty();) {
      const auto next = std::ranges::max_element(partners);
      const auto step = best_step_with(outlier, next->second);
      bin.is_exhausted_partner[next->second][outlier.dimension] = !step;
      partners.erase(next);
      if (!step) continue;
      ++found;
      if (!best || step->score > best->score) best = step;
    }
    if (!best) return false;
    if (best->swapped) move(*best->swapped, items_[best->item].broker);
    move(best->item, best->to);
    return true;
  }

  std::optional<Step> best_step_with(const Outlier& outlier, size_t partner) {
    const auto [from, to] = outlier.direction(outlier.broker, partner);
    std::optional<Step> best;
    const std::vector<ItemId> outgoing = candidates(from, to, outlier.dimension);
    for (const ItemId item : outgoing) keep_if_better(best, {item, to}, outlier);
    if (best || outgoing.empty() || outlier.dimension == by_count) return best;
    for (const ItemId swapped : candidates(to, from, outlier.dimension))
      for (const ItemId item : outgoing)
        if (items_[item].weight[outlier.dimension] > items_[swapped].weight[outlier.dimension])
          keep_if_better(best, {item, to, swapped}, outlier);
    return best;
  }

  [[nodiscard]] bool can_move_alone(const Item& item, size_t to) const {
    return space_.can_move(item, to) && space_.keeps_topics_spread(item, to, nullptr);
  }

  // The lightest and the heaviest items that can move, and a sample of those in between.
  std::vector<ItemId> candidates(size_t from, size_t to, Dimension dimension) {
    const std::vector<ItemId>& sorted = bins_[from].sorted_by(dimension);
    std::vector<ItemId> found;
    const auto consider = [&](size_t position) {
      const Item& item = items_[sorted[position]];
      if (dimension == by_count ? can_move_alone(item, to) : space_.can_move(item, to))
        found.push_back(sorted[position]);
    };
    size_t low = 0;
    size_t high = sorted.size();
    while (low < high && low < max_scanned_items && found.size() < extreme_candidates) consider(low++);
    while (low < high && sorted.size() - high < max_scanned_items && found.size() < 2 * extreme_candidates)
      consider(--high);
    const size_t stride = (high - low) / sampled_candidates + 1;
    for (size_t position = low + sorted.size() % stride; position < high; position += stride) consider(position);
    return found;
  }

  // Scores a step by the penalty that it removes per weight moved. That selects items in the shape of the imbalance:
  // small ones if only the counts differ, and large ones if only the sizes do.
  void keep_if_better(std::optional<Step>& best, Step step, const Outlier& outlier) const {
    constexpr double preference_weight = 0.05;
    const Item& item = items_[step.item];
    const Weight returned = step.swapped ? items_[*step.swapped].weight : Weight{};
    PerDimension<double> gains{};
    double squared_cost = 0;
    bool reaches_band = false;
    for (const Dimension dimension : dimensions) {
      const Band& band = bands_[dimension];
      const int64_t source = bins_[item.broker].load[dimension];
      const int64_t destination = bins_[step.to].load[dimension];
      const int64_t net = item.weight[dimension] - returned[dimension];
      gains[dimension] = importance[dimension] * (band.penalty(source) + band.penalty(destination) -
                                                  band.penalty(source - net) - band.penalty(destination + net));
      const double cost =
          static_cast<double>(item.weight[dimension] + returned[dimension]) * band.scale * move_cost[dimension];
      squared_cost += cost * cost;
      if (dimension == outlier.dimension)
        reaches_band = band.excess(outlier.is_overloaded ? source - net : destination + net) == 0;
    }
    if (gains[by_count] < -rounding_error || gains[outlier.dimension] <= rounding_error) return;
    const double gain = gains[by_count] + gains[by_size] + gains[by_traffic];
    step.score = gain / std::sqrt(squared_cost);
    const bool is_worthwhile = gain > 2 * rounding_error && (reaches_band || step.score >= min_efficiency_);
    if (outlier.dimension != by_count && !is_worthwhile) return;
    const double margin = std::abs(step.score) * preference_weight;
    if (best && step.score + margin <= best->score) return;
    if (!space_.keeps_topics_spread(item, step.to, step.swapped ? &items_[*step.swapped] : nullptr)) return;
    step.score += margin * space_.preference(item, step.to);
    if (!best || step.score > best->score) best = step;
  }

  // Passes one unit of count through brokers that are already even, along a shortest augmenting path.
  bool move_along_chain(const Outlier& outlier) {
    if (outlier.dimension != by_count || !space_.are_moves_free()) return false;
    struct Link {
      size_t previous;
      ItemId item;
      size_t to;
    };
    std::vector<std::optional<Link>> links(bins_.size());
    std::vector<size_t> reached{outlier.broker};
    for (size_t next = 0; next < reached.size(); ++next)
      for (const size_t broker : brokers_) {
        if (broker == outlier.broker || links[broker]) continue;
        const auto [from, to] = outlier.direction(reached[next], broker);
        const std::vector<ItemId>& items = bins_[from].sorted_by(by_traffic);
        const auto item = std::ranges::find_if(items, [&](ItemId id) { return can_move_alone(items_[id], to); });
        if (item == items.end()) continue;
        links[broker] = Link{reached[next], *item, to};
        reached.push_back(broker);
        const auto [first, last] = outlier.direction(outlier.broker, broker);
        const int64_t source = bins_[first].load[by_count];
        const int64_t destination = bins_[last].load[by_count];
        if (source - destination < 2) continue;
        for (auto link = links[broker]; link; link = links[link->previous]) move(link->item, link->to);
        return true;
      }
    return false;
  }

  void move(ItemId id, size_t to) {
    Item& item = items_[id];
    space_.move(item, to);
    for (const Dimension dimension : dimensions) {
      bins_[item.broker].load[dimension] -= item.weight[dimension];
      bins_[to].load[dimension] += item.weight[dimension];
      if (dimension == by_count) continue;
      const auto key = [&](ItemId other) { return sort_key(other, dimension); };
      std::vector<ItemId>& source = bins_[item.broker].sorted_by(dimension);
      std::vector<ItemId>& destination = bins_[to].sorted_by(dimension);
      source.erase(std::ranges::lower_bound(source, key(id), {}, key));
      destination.insert(std::ranges::lower_bound(destination, key(id), {}, key), id);
    }
    item.broker = to;
  }

  SearchSpace& space_;
  std::vector<Item> items_;
  const std::vector<size_t>& brokers_;
  std::vector<Bin> bins_;  // by broker
  double min_efficiency_;
  PerDimension<Band> bands_;
};

}  // namespace

SearchResult even_out(SearchSpace& space, std::vector<Item> items, const std::vector<size_t>& brokers,
                      Tolerance tolerance) {
  if (brokers.size() < 2) return {};
  LocalSearch search(space, std::move(items), brokers, tolerance);
  while (search.sweep()) {
  }
  return search.result();
}

}  // namespace moldau::balancer
