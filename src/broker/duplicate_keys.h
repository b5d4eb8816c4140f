// DuplicateKeys finds the resources that appear more than once in a request. Kafka rejects such duplicates before
// authorization.
#pragma once

#include <map>
#include <utility>

namespace moldau::broker {

template <class Key>
class DuplicateKeys {
 public:
  // `key_of` returns the key that must be unique.
  template <class Items, class KeyOf>
  DuplicateKeys(const Items& items, KeyOf key_of) {
    for (const auto& item : items) ++counts_[key_of(item)];
  }
  [[nodiscard]] bool contains(const Key& key) const {
    const auto found = counts_.find(key);
    return found != counts_.end() && found->second > 1;
  }

 private:
  std::map<Key, int> counts_;
};

}  // namespace moldau::broker
