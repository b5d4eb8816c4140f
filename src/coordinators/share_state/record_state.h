// The delivery state of records in a share-partition (KIP-932), and its representation in __share_group_state.
#pragma once

#include <cstdint>
#include <vector>

namespace moldau::share {

// The numeric values are used on disk and on the wire.
enum class RecordState : int8_t {
  available = 0,
  acquired = 1,  // locked by a member; never persisted
  acknowledged = 2,
  archiving = 3,  // rejected or at the delivery limit; the dead-letter write is pending
  archived = 4,
  // Key-ordered delivery only: the record is blocked if an earlier record with its key is incomplete, and complete
  // otherwise (see SharePartition). Persisted as available, with the delivery count `complete_or_blocked_sentinel`.
  complete_or_blocked = 5,
};
inline constexpr int16_t complete_or_blocked_sentinel = -1;

[[nodiscard]] constexpr bool is_final(RecordState state) {
  return state == RecordState::acknowledged || state == RecordState::archived ||
         state == RecordState::complete_or_blocked;
}

// Sentinel values for a persisted key hash.
inline constexpr uint64_t unknown_key = 0;
inline constexpr uint64_t no_key = 1;  // the record blocks no other record

struct StateBatch {
  int64_t first_offset = 0;
  int64_t last_offset = 0;
  RecordState state = RecordState::available;
  int16_t delivery_count = 0;
  uint64_t key_hash = unknown_key;  // key hash; set only for available records with key-ordered delivery
  friend bool operator==(const StateBatch&, const StateBatch&) = default;
};

[[nodiscard]] constexpr bool is_valid(const StateBatch& batch) {
  return batch.first_offset >= 0 && batch.first_offset <= batch.last_offset && batch.last_offset < INT64_MAX;
}

// Appends a batch, merging it into the last batch if possible.
inline void append_batch(std::vector<StateBatch>& batches, const StateBatch& batch) {
  StateBatch* const last = batches.empty() ? nullptr : &batches.back();
  if (last != nullptr && last->last_offset + 1 == batch.first_offset && last->state == batch.state &&
      last->delivery_count == batch.delivery_count && last->key_hash == batch.key_hash)
    last->last_offset = batch.last_offset;
  else
    batches.push_back(batch);
}

// Conversions to and from the `state_batches` field of a message or record.
template <class Message>
void write_state_batches(Message& message, const std::vector<StateBatch>& batches) {
  for (const StateBatch& batch : batches) {
    auto& written = message.state_batches.emplace_back();
    written.first_offset = batch.first_offset;
    written.last_offset = batch.last_offset;
    written.delivery_state = static_cast<int8_t>(batch.state);
    written.delivery_count = batch.delivery_count;
    written.key_hash = static_cast<int64_t>(batch.key_hash);
  }
}
template <class Message>
[[nodiscard]] std::vector<StateBatch> read_state_batches(const Message& message) {
  std::vector<StateBatch> batches;
  for (const auto& batch : message.state_batches)
    batches.push_back({batch.first_offset, batch.last_offset, static_cast<RecordState>(batch.delivery_state),
                       batch.delivery_count, static_cast<uint64_t>(batch.key_hash)});
  return batches;
}

inline constexpr int64_t no_start_offset = -1;  // not set yet; share.auto.offset.reset applies

// The persisted state of a share-partition. All records below `start_offset` are complete. Later records that are in no
// batch are available and have never been delivered.
struct StoredState {
  int32_t state_epoch = 0;  // incremented when the group's offsets are reset
  int64_t start_offset = no_start_offset;
  std::vector<StateBatch> batches;  // in ascending offset order
};

}  // namespace moldau::share
