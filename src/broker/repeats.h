// Repeats: keeps a request from multiplying the work on stored state by naming one thing thousands of times.
//
// Kafka answers each mention. So does this node, up to a few repeats in a request.
#pragma once

#include <set>
#include <vector>

namespace moldau::broker {

template <class Key>
class Repeats {
 public:
  // Allow fewer where one mention is a whole group.
  explicit Repeats(size_t max_repeats = 16) : max_repeats_(max_repeats) {}

  // Notes a mention, and returns whether it is one too many.
  [[nodiscard]] bool is_excess(Key key) { return !seen_.insert(std::move(key)).second && ++repeats_ > max_repeats_; }

  // Removes the excess mentions from `things`.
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
