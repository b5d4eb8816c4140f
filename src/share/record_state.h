// What a share group knows of each record of a partition (KIP-932), and how it is stored in __share_group_state.
#pragma once

#include <cstdint>
#include <vector>

namespace moldau::share {

// The values are those of the log and of the protocol.
enum class RecordState : int8_t {
  available = 0,
  acquired = 1,  // a member has a lock on it; never stored
  acknowledged = 2,
  archiving = 3,  // rejected or delivered too often, and about to be copied to the dead-letter topic
  archived = 4,
  by_key = 5,  // follows from the record's key; see SharePartition. Stored as available, with the count `known_by_key`
};
inline constexpr int16_t known_by_key = -1;

[[nodiscard]] constexpr bool is_final(RecordState state) {
  return state == RecordState::acknowledged || state == RecordState::archived || state == RecordState::by_key;
}

// What is stored of a record's key, unless that is its hash.
inline constexpr uint64_t unknown_key = 0;
inline constexpr uint64_t no_key = 1;  // nothing waits for the record

struct StateBatch {
  int64_t first_offset = 0;
  int64_t last_offset = 0;
  RecordState state = RecordState::available;
  int16_t delivery_count = 0;
  uint64_t key = unknown_key;  // of available records, if the group reads in the order of keys
  friend bool operator==(const StateBatch&, const StateBatch&) = default;
};

[[nodiscard]] constexpr bool is_valid(const StateBatch& batch) {
  return batch.first_offset >= 0 && batch.first_offset <= batch.last_offset && batch.last_offset < INT64_MAX;
}

// Adds a batch behind the others, or extends the last one.
inline void append_batch(std::vector<StateBatch>& batches, const StateBatch& batch) {
  StateBatch* const last = batches.empty() ? nullptr : &batches.back();
  if (last != nullptr && last->last_offset + 1 == batch.first_offset && last->state == batch.state &&
      last->delivery_count == batch.delivery_count && last->key == batch.key)
    last->last_offset = batch.last_offset;
  else
    batches.push_back(batch);
}

// To and from the field `state_batches` of a message or a record.
template <class Message>
void put_batches(Message& message, const std::vector<StateBatch>& batches) {
  for (const StateBatch& batch : batches) {
    auto& written = message.state_batches.emplace_back();
    written.first_offset = batch.first_offset;
    written.last_offset = batch.last_offset;
    written.delivery_state = static_cast<int8_t>(batch.state);
    written.delivery_count = batch.delivery_count;
    written.key_hash = static_cast<int64_t>(batch.key);
  }
}
template <class Message>
[[nodiscard]] std::vector<StateBatch> batches_in(const Message& message) {
  std::vector<StateBatch> batches;
  for (const auto& batch : message.state_batches)
    batches.push_back({batch.first_offset, batch.last_offset, static_cast<RecordState>(batch.delivery_state),
                       batch.delivery_count, static_cast<uint64_t>(batch.key_hash)});
  return batches;
}

inline constexpr int64_t no_start_offset = -1;  // nothing is stored yet: share.auto.offset.reset decides

// The state of a group in one partition. All records before `start_offset` are done. Those that no batch contains are
// available and were never delivered.
struct StoredState {
  int32_t state_epoch = 0;  // rises when the group's offsets are set anew
  int64_t start_offset = no_start_offset;
  std::vector<StateBatch> batches;  // ascending
};

}  // namespace moldau::share
