// Replays a coordinator partition from its log start offset after this node becomes the leader.
#pragma once

#include <optional>

#include "replicas/partition.h"

namespace moldau::coordinators {

// Receives the records in log order.
class ReplayTarget {
 public:
  // `producer_id` identifies the record's transaction; -1 if it is not transactional.
  virtual void replay(ByteView key, std::optional<ByteView> value, int64_t producer_id) = 0;
  virtual void replay_marker(int64_t producer_id, bool is_commit) = 0;
  // All further records are above the high watermark: followers may lack them, and a later leader may truncate them.
  virtual void begin_uncommitted() = 0;

 protected:
  ~ReplayTarget() = default;
};

struct LogReplayResult {
  uint64_t records = 0;
  Offset end{0};
};

// Replays up to the current log end offset. Once a stop is requested, returns without calling `target` again.
runtime::task<storage::log_result<LogReplayResult>> replay_log(const replicas::Partition& partition,
                                                               ReplayTarget& target, const runtime::StopToken& stop);

}  // namespace moldau::coordinators
