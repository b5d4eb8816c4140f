// Repeats: keeps a request from multiplying what the node has stored by naming one thing thousands of times.
//
// Kafka answers each mention. So does this node, up to a few repeats in a request.
#pragma once

#include <set>
#include <vector>

#include "base/mutant.h"

namespace moldau::broker {

template <class Key>
class Repeats {
 public:
  // Notes a mention, and returns whether it is one too many.
  [[nodiscard]] bool is_excess(Key key) {
    constexpr size_t max_repeats = 16;
    return !seen_.insert(std::move(key)).second && ++repeats_ > max_repeats && !MOLDAU_MUTANT("repeats-answered");
  }

  // Removes the excess mentions from `things`.
  template <class Thing, class KeyOf>
  void drop_from(std::vector<Thing>& things, KeyOf key_of) {
    std::erase_if(things, [&](const Thing& thing) { return is_excess(key_of(thing)); });
  }

 private:
  std::set<Key> seen_;
  size_t repeats_ = 0;
};

}  // namespace moldau::broker
