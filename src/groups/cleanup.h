// Writes the tombstones for deleted groups, deleted topics and expired offsets, a batch at a time.
//
// An in-flight tombstone uses more memory than the offset it removes, and a single event may remove all of a
// coordinator's offsets. The work is therefore queued in ShardState::cleanup and resumes whenever an append is
// committed. A scan that has reached the end of a slice resumes on a timer.
#pragma once

#include <set>

#include "groups/shard_state.h"

namespace moldau::groups {

// Collects tombstones up to a limit on in-flight bytes.
class Tombstones {
 public:
  explicit Tombstones(EventContext& context);

  [[nodiscard]] bool is_full() const { return in_flight_bytes_ + bytes_ >= max_in_flight_bytes; }
  // Whether no tombstones are buffered or in flight.
  [[nodiscard]] bool is_idle() const { return in_flight_bytes_ + bytes_ == 0; }
  // Adds a tombstone for the offset. Returns false, without adding it, if the limit on in-flight bytes has been
  // reached. Adding a key twice is harmless. With `renewed`, it writes that value instead of a tombstone.
  [[nodiscard]] bool add(const OffsetKey& key, const std::optional<CommittedOffset>& renewed = std::nullopt);
  // Adds the tombstones for the group's metadata records. Call this after adding the tombstones for the group's
  // offsets.
  void add(const Group& group);
  // Appends the buffered tombstones, if any, as one batch.
  void flush();

 private:
  static constexpr size_t max_in_flight_bytes = 128 << 10;

  EventContext& context_;
  std::set<OffsetKey> keys_;
  std::vector<CoordinatorRecord> records_;
  size_t bytes_ = 0;
  size_t in_flight_bytes_ = 0;
};

// Appends tombstones for the queued cleanup work, up to the limit on in-flight bytes.
void continue_cleanup(EventContext& context);
// Fails the pending DeleteGroups requests after an append has failed or timed out. Other cleanup work resumes later.
void interrupt_cleanup(EventContext& context, ErrorCode error);

// Whether the offset belongs to a deleted topic whose offset tombstones are still being written.
[[nodiscard]] bool belongs_to_deleted_topic(const ShardState& shard, const std::string& topic,
                                            const CommittedOffset& offset);

// Hides offsets that were committed for an earlier, deleted topic with the same name. Otherwise consumers of the
// recreated topic would resume from those stale offsets and skip records. Stale offsets remain, until they expire, if
// the coordinator was moving or loading when the topic was deleted.
class TopicOffsetFilter {
 public:
  // A zero `id` means the topic that currently has this name.
  TopicOffsetFilter(const ShardState& shard, const std::string& name, Uuid id = {});

  [[nodiscard]] bool includes(const CommittedOffset& offset) const;

 private:
  const ShardState& shard_;
  const std::string& name_;
  Uuid id_;
};

// Whether the request must get a retriable error until the cleanup has finished. If the request were handled now, a
// member could see a partially deleted group, or a tombstone for a deleted topic could remove an offset of the
// recreated topic.
[[nodiscard]] bool conflicts_with_cleanup(const ShardState& shard, const Request& request);

// The steps of continue_cleanup().
void continue_deleting_groups(EventContext& context, Tombstones& tombstones);
void continue_deleting_topics(EventContext& context, Tombstones& tombstones);
void continue_expiry(EventContext& context, Tombstones& tombstones);

}  // namespace moldau::groups
