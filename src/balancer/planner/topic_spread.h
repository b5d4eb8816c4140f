// TopicSpread: how many items (replicas or leaders) of each topic each broker has, and how many it should have. Even
// totals are not enough: the idle partitions of one topic would make up for the busy ones of another. Pure.
#pragma once

#include <span>
#include <unordered_map>
#include <vector>

#include "balancer/planner/local_search.h"

namespace moldau::balancer {

class TopicSpread {
 public:
  // `topics` gives each partition's topic as a number, and `brokers` are the eligible ones. Both must outlive this.
  TopicSpread(const std::vector<size_t>& topics, const std::vector<size_t>& brokers, const std::vector<Item>& items,
              int32_t tolerance_percent);

  // See SearchSpace::keeps_topics_spread().
  [[nodiscard]] bool allows(const Item& item, size_t to, const Item* swapped) const;
  // How much a move would spread out the item's topic, from -1 to 1.
  [[nodiscard]] double preference(const Item& item, size_t to) const;
  void record_move(const Item& item, size_t to);

  // Moves items until each broker has its share of each topic, or no move helps. The items of a topic must be adjacent.
  // `space` must call record_move(). Returns whether anything has moved.
  bool spread(SearchSpace& space, std::vector<Item>& items) const;

 private:
  struct Share {
    int low = 0;
    int high = 0;
  };

  [[nodiscard]] size_t key_of(size_t partition, size_t broker) const {
    return topics_[partition] * (brokers_.back() + 1) + broker;
  }
  [[nodiscard]] int count(size_t partition, size_t broker) const;
  [[nodiscard]] bool allows(const Item& item, size_t to) const;
  bool move_one(SearchSpace& space, std::span<Item> items, std::vector<int64_t>& totals) const;

  const std::vector<size_t>& topics_;
  const std::vector<size_t>& brokers_;
  std::unordered_map<size_t, int> counts_;    // by key_of()
  std::unordered_map<size_t, Share> shares_;  // by topic
};

}  // namespace moldau::balancer
