// DuplicateKeys finds the resources that appear more than once in a request. Kafka rejects these before authorization.
#pragma once

#include <map>
#include <utility>

namespace moldau::broker {

template <class Key>
class NamedTwice {
 public:
  // `key_of` returns the key that must be unique.
  template <class Things, class KeyOf>
  NamedTwice(const Things& things, KeyOf key_of) {
    for (const auto& thing : things) ++times_[key_of(thing)];
  }
  [[nodiscard]] bool contains(const Key& key) const {
    const auto found = times_.find(key);
    return found != times_.end() && found->second > 1;
  }

 private:
  std::map<Key, int> times_;
};

}  // namespace moldau::broker
