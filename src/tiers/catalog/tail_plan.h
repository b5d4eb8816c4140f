// What the leader of a partition should do with its tails. A pure function. See docs/internals/backup.md.
#pragma once

#include "storage/log_config.h"
#include "tiers/catalog/tail.h"

namespace moldau::tiers {

// Whether the topic holds how far groups and schedules have got in other topics.
[[nodiscard]] bool is_position_topic(std::string_view topic);
// Whether the partitions of this topic have tails.
[[nodiscard]] bool is_backed_up(std::string_view topic, const storage::LogConfig& config);

// A snapshot of the leader's log.
struct TailSource {
  History history;
  Offset log_start;
  Offset start;  // where the tails must start: after the remote segments, or else at the log start offset
  std::optional<uint64_t> compacted_bytes;  // the size of the log, if it is compacted
};

struct TailPlan {
  Offset end;                  // of the records in the store; the next tail starts here
  bool needs_marker = false;   // no tail states the log start offset, so write an empty one at `end`
  bool needs_rewrite = false;  // replace the tails, in ascending order, with what the log holds now
  std::vector<Tail> obsolete;  // delete these last
};

[[nodiscard]] TailPlan plan_tails(const TailSource& log, const std::vector<Tail>& tails, uint64_t max_tail_bytes);

}  // namespace moldau::tiers
