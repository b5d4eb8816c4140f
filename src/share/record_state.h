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

struct StateBatch {
  int64_t first_offset = 0;
  int64_t last_offset = 0;
  RecordState state = RecordState::available;
  int16_t delivery_count = 0;
  friend bool operator==(const StateBatch&, const StateBatch&) = default;
};

[[nodiscard]] constexpr bool is_valid(const StateBatch& batch) {
  return batch.first_offset >= 0 && batch.first_offset <= batch.last_offset && batch.last_offset < INT64_MAX;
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
