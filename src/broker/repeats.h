// DuplicateLimiter prevents a request from amplifying work by listing the same resource thousands of times.
//
// Kafka returns a result for every occurrence. So does this node, up to a few duplicates per request.
#pragma once

#include <set>
#include <vector>

namespace moldau::broker {

template <class Key>
class Repeats {
 public:
  // Use a lower limit when each entry is expensive, such as a whole group.
  explicit Repeats(size_t max_repeats = 16) : max_repeats_(max_repeats) {}

  // Records an occurrence and returns whether it exceeds the limit.
  [[nodiscard]] bool is_excess(Key key) { return !seen_.insert(std::move(key)).second && ++repeats_ > max_repeats_; }

  // Removes the excess duplicates from `items`.
  template <class Thing, class KeyOf>
  void drop_from(std::vector<Thing>& things, KeyOf key_of) {
    std::erase_if(things, [&](const Thing& thing) { return is_excess(key_of(thing)); });
  }

 private:
  size_t max_repeats_;
  std::set<Key> seen_;
  size_t repeats_ = 0;
};

}  // namespace moldau::broker
