// Writes the tombstones for deleted groups, deleted topics and expired offsets, a batch at a time.
//
// A tombstone on its way takes more memory than the offset that it removes, and one event may remove all offsets of a
// coordinator. So the work waits in ShardState::cleanup, and goes on whenever an append is committed.
#pragma once

#include <set>

#include "groups/shard_state.h"

namespace moldau::groups {

// Collects tombstones while the coordinator has room for them.
class Tombstones {
 public:
  explicit Tombstones(Turn& turn);

  [[nodiscard]] bool is_full() const { return in_flight_bytes_ + bytes_ >= max_in_flight_bytes; }
  // Whether none is collected or in flight.
  [[nodiscard]] bool is_idle() const { return in_flight_bytes_ + bytes_ == 0; }
  // False if it was full. Adding a key twice is harmless.
  [[nodiscard]] bool add(const OffsetKey& key);
  // The group itself, after its offsets.
  void add(const Group& group);
  // Appends what was added, if anything, as one batch.
  void flush();

 private:
  static constexpr size_t max_in_flight_bytes = 128 << 10;

  Turn& turn_;
  std::set<OffsetKey> keys_;
  std::vector<CoordinatorRecord> records_;
  size_t bytes_ = 0;
  size_t in_flight_bytes_ = 0;
};

void continue_cleanup(Turn& turn);
// After an append has failed or timed out: fails the waiting deletions. The rest goes on later.
void interrupt_cleanup(Turn& turn, ErrorCode error);

// Whether the offset only waits for its tombstone.
[[nodiscard]] bool is_of_deleted_topic(const ShardState& shard, const std::string& topic,
                                       const CommittedOffset& offset);

// Tells the offsets of a topic from those of deleted topics of the same name, which would make consumers skip records.
// A coordinator that moves or loads during a deletion keeps those until they expire.
class OffsetsOfTopic {
 public:
  // A zero `id` means the topic that has this name now.
  OffsetsOfTopic(const ShardState& shard, const std::string& name, Uuid id = {});

  [[nodiscard]] bool includes(const CommittedOffset& offset) const;

 private:
  const ShardState& shard_;
  const std::string& name_;
  Uuid id_;
};

// Whether the request must wait: a member would find only some offsets of its group, or a tombstone that is meant for a
// deleted topic could remove an offset of its successor.
[[nodiscard]] bool meets_cleanup(const ShardState& shard, const Request& request);

// The parts of continue_cleanup().
void continue_deleting_groups(Turn& turn, Tombstones& tombstones);
void continue_deleting_topics(Turn& turn, Tombstones& tombstones);
void continue_expiry(Turn& turn, Tombstones& tombstones);

}  // namespace moldau::groups
