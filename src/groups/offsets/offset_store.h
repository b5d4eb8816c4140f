// The committed offsets of a coordinator shard, and the pending offsets of open transactions.
//
// The store changes only by replaying records. While an append is in flight, `latest` holds the new offset and
// committed() returns the previous value. If the append commits, confirm() discards the previous value; if it fails,
// revert() restores it. Records replayed without an append id are committed immediately.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "groups/coordinator_types.h"

namespace moldau::groups {

// The entry of this partition holds a topic's partition count instead of an offset; see added_partitions.h.
inline constexpr int32_t partition_count_index = INT32_MIN;

struct OffsetKey {
  std::string group;
  std::string topic;
  int32_t partition = 0;
  friend auto operator<=>(const OffsetKey&, const OffsetKey&) = default;
};

// An offset and its undo history: the value before each in-flight append, oldest first.
struct OffsetEntry {
  struct Undo {
    AppendId append = 0;
    std::optional<CommittedOffset> value;
  };
  std::optional<CommittedOffset> latest;
  std::vector<Undo> undo_log;

  [[nodiscard]] const std::optional<CommittedOffset>& committed() const {
    return undo_log.empty() ? latest : undo_log.front().value;
  }
};

// The previous value of a pending offset, or null if there was none. Restored if the append that changed it fails.
struct PendingOffsetUndo {
  OffsetKey key;
  int64_t producer_id = -1;
  std::optional<CommittedOffset> offset;
};

using PartitionOffsets = std::map<int32_t, OffsetEntry>;
using TopicOffsets = std::map<std::string, PartitionOffsets, std::less<>>;

class OffsetStore {
 public:
  // Applies an offset commit record. `append` is 0 if the record is already committed.
  void put(const OffsetKey& key, CommittedOffset offset, AppendId append);
  PendingOffsetUndo put_pending(const OffsetKey& key, CommittedOffset offset, int64_t producer_id);
  // Applies a tombstone. Also removes and returns the pending offsets of this partition.
  std::vector<PendingOffsetUndo> remove(const OffsetKey& key, AppendId append);
  // Removes and returns the pending offsets of a producer.
  std::vector<PendingOffsetUndo> end_transaction(int64_t producer_id);

  // Call one of these for each key of an append: confirm() when it commits, or revert() when it has failed and all
  // later appends have been reverted.
  void confirm(const OffsetKey& key, AppendId append);
  void revert(const OffsetKey& key, AppendId append);
  // Undoes a change to a pending offset. Changes must be undone newest first.
  void restore(PendingOffsetUndo undo);

  // Returns the group's offsets by topic, or null if it has none. An entry's `latest` is null while its tombstone is in
  // flight.
  [[nodiscard]] const TopicOffsets* group_offsets(std::string_view group) const;
  [[nodiscard]] const OffsetEntry* find(std::string_view group, std::string_view topic, int32_t partition) const;
  [[nodiscard]] bool has_pending(std::string_view group, std::string_view topic, int32_t partition) const;
  [[nodiscard]] bool has_pending(std::string_view group) const;
  [[nodiscard]] std::vector<OffsetKey> pending_keys(std::string_view group) const;
  [[nodiscard]] const std::map<std::string, TopicOffsets, std::less<>>& all() const { return offsets_; }
  [[nodiscard]] const std::map<int64_t, std::map<OffsetKey, CommittedOffset>>& pending() const { return pending_; }
  [[nodiscard]] uint64_t size() const { return count_; }

 private:
  OffsetEntry& entry(const OffsetKey& key);
  void set_latest(OffsetEntry& entry, std::optional<CommittedOffset> value, AppendId append);
  void drop_if_empty(const OffsetKey& key);
  std::optional<CommittedOffset> take_pending(const OffsetKey& key, int64_t producer_id);

  std::map<std::string, TopicOffsets, std::less<>> offsets_;
  std::map<int64_t, std::map<OffsetKey, CommittedOffset>> pending_;  // by producer id
  std::map<OffsetKey, std::set<int64_t>> pending_producers_;         // producers with a pending offset for this key
  uint64_t count_ = 0;                                               // number of entries with a latest value
};

}  // namespace moldau::groups
