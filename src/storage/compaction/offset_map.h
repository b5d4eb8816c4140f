// OffsetMap: maps each key in a log's dirty range to the offset of its latest record, for one cleaning round.
//
// An entry holds only the key's hash and the offset. It takes 24 bytes, as in Kafka, so with the same
// log.cleaner.dedupe.buffer.size the map fills up at the same record as Kafka's. The table starts small, so that a
// small key set stays in the CPU cache and little memory is zeroed. It grows eightfold on demand, until it fits the
// expected keys or reaches the memory limit (which is exceeded by an eighth during the last resize). The table uses
// open addressing in hash order (Robin Hood hashing), which stays fast at high load factors. Not thread-safe. Kafka's
// equivalent is SkimpyOffsetMap.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "base/ids.h"
#include "storage/compaction/key_hash.h"

namespace moldau::storage {

// The size limits of an offset map: one cleaner worker's share of log.cleaner.dedupe.buffer.size, and
// log.cleaner.io.buffer.load.factor.
struct OffsetMapLimits {
  static constexpr uint64_t slot_bytes = 24;

  uint64_t memory_bytes = 128ULL << 20;
  double load_factor = 0.9;

  [[nodiscard]] uint64_t slots() const { return memory_bytes / slot_bytes; }
  [[nodiscard]] uint64_t max_keys() const;
};

class OffsetMap {
 public:
  // `expected_keys` is an upper bound on the number of keys. If `limits` allows fewer keys, put() reports when the map
  // is full.
  OffsetMap(const OffsetMapLimits& limits, uint64_t expected_keys, KeyHasher hasher);

  // Hashes a key for put() and find(), and prefetches its slot. Hash all keys of a batch before the first lookup,
  // because cache misses dominate the map's cost.
  [[nodiscard]] KeyHash hash(ByteView key) const;
  // Adds a record, which must be newer than all earlier records. If the map is full, changes nothing and returns false,
  // even for an existing key (as in Kafka).
  [[nodiscard]] bool put(const KeyHash& key, Offset offset);
  // Returns the offset of the key's latest record, or null if the key is not in the map.
  [[nodiscard]] std::optional<Offset> find(const KeyHash& key) const;

  // The map covers all records up to and including this offset. Later records must not be cleaned yet.
  [[nodiscard]] Offset latest_offset() const { return latest_offset_; }
  void set_latest_offset(Offset offset) { latest_offset_ = offset; }

  [[nodiscard]] uint64_t size() const { return size_; }
  [[nodiscard]] double utilization() const;  // as a fraction of the key limit

 private:
  struct Slot {
    uint64_t high;
    uint64_t low;
    int64_t next_offset;  // the record's offset plus one, so that 0 marks an empty slot
  };
  static_assert(sizeof(Slot) == OffsetMapLimits::slot_bytes);
  struct FreeDeleter {
    void operator()(Slot* slots) const;
  };

  // Allocates an empty table of `slot_count` slots.
  void allocate(uint64_t slot_count);
  void grow();
  // Inserts an entry, or updates the offset if its key exists.
  void insert(Slot incoming);
  [[nodiscard]] uint64_t home_slot(uint64_t high) const;
  [[nodiscard]] uint64_t probe_distance(uint64_t index) const;
  [[nodiscard]] uint64_t next_index(uint64_t index) const { return index + 1 == slot_count_ ? 0 : index + 1; }

  KeyHasher hasher_;
  uint64_t key_limit_;       // from OffsetMapLimits
  uint64_t max_keys_;        // key_limit_, capped by max_slot_count_
  uint64_t max_slot_count_;  // growth limit
  uint64_t slot_count_ = 0;
  uint64_t capacity_ = 0;  // key capacity of the current table
  std::unique_ptr<Slot[], FreeDeleter> slots_;
  uint64_t size_ = 0;
  Offset latest_offset_ = no_offset;
};

}  // namespace moldau::storage
