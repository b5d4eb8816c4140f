// KeyOrder: the records that are not done of the keys that have any, for a share group that reads in the order of keys.
//
// A key is known by its hash; keys that hash alike wait for each other. One whose records are all done takes no memory.
#pragma once

#include <cstdint>
#include <span>
#include <unordered_map>
#include <vector>

namespace moldau::share {

class KeyOrder {
 public:
  // Adds a record behind the others of its key. Returns whether it is the first.
  bool enter(uint64_t key, int64_t offset);
  // The record is done, or no longer there.
  void leave(uint64_t key, int64_t offset);

  // The key's records, ascending.
  [[nodiscard]] std::span<const int64_t> of(uint64_t key) const;
  [[nodiscard]] bool is_busy(uint64_t key) const { return keys_.contains(key); }
  [[nodiscard]] bool is_first(uint64_t key, int64_t offset) const;
  // Records that are not the first of their key.
  [[nodiscard]] int64_t waiting() const { return records_ - static_cast<int64_t>(keys_.size()); }

 private:
  struct Queue {
    std::vector<int64_t> offsets;
    size_t gone = 0;  // so many of them
  };
  std::unordered_map<uint64_t, Queue> keys_;
  int64_t records_ = 0;
};

}  // namespace moldau::share
