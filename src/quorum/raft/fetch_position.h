// Checks whether a follower's log matches the leader's, using the fetch offset and last fetched epoch in its Fetch
// request (KIP-595, KIP-630). A pure function.
#pragma once

#include <functional>
#include <optional>

#include "base/ids.h"
#include "quorum/raft/snapshot_file.h"

namespace moldau::raft {

// The end offset of a leader epoch or, if the log lacks that epoch, of the latest earlier epoch. Also represents the
// end of a log. Ordered by epoch and then offset, so the log with the greater value is the more up to date (Raft paper,
// section 5.4.1).
struct EpochEnd {
  LeaderEpoch epoch;
  Offset end_offset;
  friend auto operator<=>(const EpochEnd&, const EpochEnd&) = default;
};

struct LeaderLog {
  Offset start{0};
  Offset end{0};
  LeaderEpoch last_epoch{0};
  std::optional<SnapshotId> start_snapshot;   // ends at the log start offset; null if the log starts at 0
  std::optional<SnapshotId> latest_snapshot;  // never the bootstrap snapshot (0-0)
  // Returns null if the log has neither this epoch nor a later one.
  std::function<std::optional<EpochEnd>(LeaderEpoch)> end_of_epoch;
};

// At most one field is set; if neither is, the follower may continue from its fetch offset.
struct FetchValidation {
  std::optional<EpochEnd> diverging;   // the follower must truncate to this end offset or below
  std::optional<SnapshotId> snapshot;  // the follower must download this snapshot before it fetches records
};

// `last_epoch` is the epoch of the record before `offset`.
[[nodiscard]] FetchValidation check_fetch_position(Offset offset, LeaderEpoch last_epoch, const LeaderLog& log);

}  // namespace moldau::raft
