// Determines whether a group is stalled at an offset although it has members and unconsumed records.
#pragma once

#include <optional>

#include "doctor/cluster_snapshot.h"

namespace moldau::doctor {

// Whether the partition is assigned to a member of the group.
[[nodiscard]] bool is_assigned(const GroupSnapshot& group, const client::TopicPartition& partition);

[[nodiscard]] bool is_faust_at_gap(const GroupSnapshot& group, const ConsumerPosition& position);
inline constexpr const char* faust_remedy =
    "Faust stops committing at a gap in the offsets, as compaction leaves, although it goes on processing. "
    "Upgrade it to 0.15.6, or restart it";

struct ConsumerStall {
  int64_t since_ms = -1;  // when the stall began, as far back as the lookback window shows
  size_t rejoins = 0;     // number of times that members left and rejoined during the stall
  // The max.poll.interval.ms value if poll timeouts caused most rejoins, otherwise 0.
  int64_t exceeded_poll_interval_ms = 0;
};

[[nodiscard]] std::optional<ConsumerStall> find_consumer_stall(const ClusterSnapshot& snapshot,
                                                               const GroupSnapshot& group,
                                                               const client::TopicPartition& partition,
                                                               const ConsumerPosition& position);

}  // namespace moldau::doctor
