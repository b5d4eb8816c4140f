// KeyOrder: for a share group with key-ordered delivery, queues each key's records until they are acknowledged or
// archived.
//
// Keys are identified by hash, so colliding keys share a queue. A key with an empty queue uses no memory.
#pragma once

#include <cstdint>
#include <span>
#include <unordered_map>
#include <vector>

namespace moldau::share {

class KeyOrder {
 public:
  // Appends a record to its key's queue. Returns whether the record is at the head of the queue.
  bool enqueue(uint64_t key, int64_t offset);
  // Removes a record that is complete or no longer in the log.
  void remove(uint64_t key, int64_t offset);

  // The key's offsets, in ascending order.
  [[nodiscard]] std::span<const int64_t> offsets_of(uint64_t key) const;
  [[nodiscard]] bool has_incomplete_records(uint64_t key) const { return keys_.contains(key); }
  [[nodiscard]] bool is_first(uint64_t key, int64_t offset) const;
  // The number of records blocked by an earlier record with the same key.
  [[nodiscard]] int64_t blocked_count() const { return record_count_ - static_cast<int64_t>(keys_.size()); }

 private:
  struct Queue {
    std::vector<int64_t> offsets;
    size_t head = 0;  // index of the first live offset
  };
  std::unordered_map<uint64_t, Queue> keys_;
  int64_t record_count_ = 0;
};

}  // namespace moldau::share
