#include "balancer/planner/topic_spread.h"

#include <algorithm>
#include <cmath>
#include <ranges>
#include <tuple>
#include <utility>

namespace moldau::balancer {

TopicSpread::TopicSpread(const std::vector<size_t>& topics, const std::vector<size_t>& brokers,
                         const std::vector<Item>& items, int32_t tolerance_percent)
    : topics_(topics), brokers_(brokers) {
  std::unordered_map<size_t, int> totals;
  for (const Item& item : items) {
    ++counts_[key_of(item.partition, item.broker)];
    ++totals[topics[item.partition]];
  }
  // A deviation that is small beside all of a broker's items is not worth a move.
  const double negligible = static_cast<double>(items.size()) / static_cast<double>(brokers.size()) / 10;
  for (const auto& [topic, total] : totals) {
    const double mean = total / static_cast<double>(brokers.size());
    const double slack = std::max(mean, negligible) * tolerance_percent / 100;
    shares_[topic] = {static_cast<int>(std::min(std::floor(mean), std::ceil(mean - slack))),
                      static_cast<int>(std::max(std::ceil(mean), mean + slack))};
  }
}

int TopicSpread::count(size_t partition, size_t broker) const {
  const auto found = counts_.find(key_of(partition, broker));
  return found == counts_.end() ? 0 : found->second;
}

// Racks can keep brokers from their shares, so a move that leaves the counts as even as they were is always allowed.
bool TopicSpread::allows(const Item& item, size_t to) const {
  const Share& share = shares_.at(topics_[item.partition]);
  const int source = count(item.partition, item.broker);
  const int destination = count(item.partition, to);
  return source > destination || (source > share.low && destination < share.high);
}

bool TopicSpread::allows(const Item& item, size_t to, const Item* swapped) const {
  if (swapped == nullptr) return allows(item, to);
  return topics_[item.partition] == topics_[swapped->partition] || (allows(item, to) && allows(*swapped, item.broker));
}

double TopicSpread::preference(const Item& item, size_t to) const {
  const int source = count(item.partition, item.broker);
  const int destination = count(item.partition, to) + 1;
  return static_cast<double>(source - destination) / (source + destination);
}

void TopicSpread::record_move(const Item& item, size_t to) {
  --counts_[key_of(item.partition, item.broker)];
  ++counts_[key_of(item.partition, to)];
}

// Moves one of a topic's `items`, from the fullest possible broker to the emptiest. `totals` break ties.
bool TopicSpread::move_one(SearchSpace& space, std::span<Item> items, std::vector<int64_t>& totals) const {
  const size_t partition = items.front().partition;
  const Share& share = shares_.at(topics_[partition]);
  std::vector<size_t> emptiest_first = brokers_;
  std::ranges::sort(emptiest_first, {},
                    [&](size_t broker) { return std::tuple(count(partition, broker), totals[broker], broker); });
  for (const size_t to : emptiest_first)
    for (const size_t from : emptiest_first | std::views::reverse) {
      const int source = count(partition, from);
      const int destination = count(partition, to);
      if (source - destination < 2 || (source <= share.high && destination >= share.low)) break;
      const auto item = std::ranges::find_if(
          items, [&](const Item& candidate) { return candidate.broker == from && space.can_move(candidate, to); });
      if (item == items.end()) continue;
      space.move(*item, to);
      --totals[std::exchange(item->broker, to)];
      ++totals[to];
      return true;
    }
  return false;
}

bool TopicSpread::spread(SearchSpace& space, std::vector<Item>& items) const {
  if (items.empty()) return false;
  std::vector<int64_t> totals(brokers_.back() + 1);
  for (const Item& item : items) ++totals[item.broker];
  bool has_moved = false;
  for (auto first = items.begin(); first != items.end();) {
    const size_t topic = topics_[first->partition];
    const auto last =
        std::find_if(first, items.end(), [&](const Item& item) { return topics_[item.partition] != topic; });
    if (last - first > 1)
      while (move_one(space, {first, last}, totals)) has_moved = true;
    first = last;
  }
  return has_moved;
}

}  // namespace moldau::balancer
