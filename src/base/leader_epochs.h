// LeaderEpochs: the leader epoch cache of a partition. It maps each leader epoch to its start offset and is persisted
// in `leader-epoch-checkpoint`. Followers use the cache to find where their log diverges from the leader's; truncating
// to the high watermark instead could lose committed records (KIP-101).
//
// This class does no I/O; the Log rewrites the checkpoint file on each change. Both epochs and start offsets are
// strictly increasing. The rules follow KIP-101 and KIP-320. Kafka's equivalent is LeaderEpochFileCache.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "base/ids.h"

namespace moldau {

struct EpochEntry {
  LeaderEpoch epoch;
  Offset start_offset;
  friend bool operator==(const EpochEntry&, const EpochEntry&) = default;
};

struct EpochEnd {
  LeaderEpoch epoch;  // the requested epoch, or the largest known epoch below it
  Offset end_offset;
  friend bool operator==(const EpochEnd&, const EpochEnd&) = default;
};

class LeaderEpochs {
 public:
  [[nodiscard]] std::span<const EpochEntry> entries() const { return entries_; }
  [[nodiscard]] std::optional<EpochEntry> latest() const;
  [[nodiscard]] std::optional<EpochEntry> earliest() const;
  [[nodiscard]] std::optional<LeaderEpoch> epoch_of(Offset offset) const;

  // Records that `epoch` starts at `start_offset`, and removes the entries that would violate the strictly increasing
  // order. Both arguments must be non-negative. Returns true if the cache changed.
  bool assign(LeaderEpoch epoch, Offset start_offset);
  // Returns the end offset of `epoch`: the start offset of the next epoch, or `log_end_offset` for the latest one.
  // Returns null if neither `epoch` nor a later epoch is known. The result includes the matched epoch so that a
  // follower can also truncate epochs that the leader never saw (KIP-279).
  [[nodiscard]] std::optional<EpochEnd> end_offset_for(LeaderEpoch epoch, Offset log_end_offset) const;
  // Removes epochs that start at or after `end_offset`. Returns true if the cache changed.
  bool truncate_from_end(Offset end_offset);
  // Removes epochs that end before `start_offset`. The epoch that contains `start_offset` is updated to start there.
  // Returns true if the cache changed.
  bool truncate_from_start(Offset start_offset);
  void clear() { entries_.clear(); }

 private:
  std::vector<EpochEntry> entries_;
};

}  // namespace moldau
