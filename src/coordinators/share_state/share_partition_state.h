// SharePartitionState: the share coordinator's state for one share-partition, and its records in __share_group_state.
//
// A snapshot record holds the full state, and an update record holds a delta. Keys start with the record type and
// values with their version, both int16.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "base/uuid.h"
#include "coordinators/share_state/record_state.h"

namespace moldau::share {

struct SharePartitionKey {
  std::string group;
  Uuid topic_id;
  int32_t partition = 0;
  friend auto operator<=>(const SharePartitionKey&, const SharePartitionKey&) = default;

  // The coordinator key, used to find the share coordinator as a group id is used to find the group coordinator.
  [[nodiscard]] std::string to_string() const;
};

struct SharePartitionState : StoredState {
  int32_t leader_epoch = -1;  // epoch of the partition leader that last read the state
  int32_t delivery_complete_count = -1;
  int32_t snapshot_epoch = 0;          // incremented with each snapshot
  int32_t updates_since_snapshot = 0;  // update records since the last snapshot
  int64_t created_ms = 0;
  int64_t written_ms = 0;
};

// Overlays the newer batches on the older batches, and drops offsets below `start_offset`.
[[nodiscard]] std::vector<StateBatch> combine(std::vector<StateBatch> older, std::span<const StateBatch> newer,
                                              int64_t start_offset);

struct StateRecord {
  Bytes key;
  std::optional<Bytes> value;  // null for a tombstone
};
// The contents of an update record.
struct StateUpdate {
  int32_t leader_epoch = 0;
  int64_t start_offset = 0;
  int32_t delivery_complete_count = -1;
  std::vector<StateBatch> batches;
};
void apply(SharePartitionState& state, const StateUpdate& update);

[[nodiscard]] StateRecord snapshot_record(const SharePartitionKey& key, const SharePartitionState& state);
[[nodiscard]] StateRecord update_record(const SharePartitionKey& key, int32_t snapshot_epoch,
                                        const StateUpdate& update);
[[nodiscard]] StateRecord tombstone(const SharePartitionKey& key);

struct ParsedState {
  SharePartitionKey key;
  std::variant<std::monostate, SharePartitionState, StateUpdate> value;  // monostate for a tombstone
};
// Returns null for an unknown record type. For a malformed record, returns an error message to log.
[[nodiscard]] result<std::optional<ParsedState>, std::string> parse_state_record(ByteView key,
                                                                                 std::optional<ByteView> value);

}  // namespace moldau::share
