// DuplicateLimiter prevents a request from amplifying work by listing the same resource thousands of times.
//
// Kafka returns a result for every occurrence of a resource. Moldau does the same for a few duplicates per request and
// drops the rest.
#pragma once

#include <set>
#include <vector>

namespace moldau::broker {

template <class Key>
class DuplicateLimiter {
 public:
  // Use a lower limit when each entry is expensive, such as a whole group.
  explicit DuplicateLimiter(size_t max_duplicates = 16) : max_duplicates_(max_duplicates) {}

  // Records an occurrence of `key`. Returns true if it is a duplicate and the request has exceeded its duplicate limit.
  [[nodiscard]] bool is_excess(Key key) {
    return !seen_.insert(std::move(key)).second && ++duplicates_ > max_duplicates_;
  }

  // Removes the excess duplicates from `items`.
  template <class Item, class KeyOf>
  void drop_from(std::vector<Item>& items, KeyOf key_of) {
    std::erase_if(items, [&](const Item& item) { return is_excess(key_of(item)); });
  }

 private:
  size_t max_duplicates_;
  std::set<Key> seen_;
  size_t duplicates_ = 0;
};

}  // namespace moldau::broker
