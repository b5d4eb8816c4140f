// Typed events, through which the simulator's checkers observe steps that no API shows. Log lines are for people, and
// may be reworded at any time. A real node has no observer, so an event costs it one branch.
//
// The views in an event are valid only during the call. An observer must not change the node.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>
#include <variant>

namespace moldau::events {

// A log has dropped segments, because of retention, truncation or compaction.
struct LocalSegmentsDeleted {};
struct RemoteSegmentsDeleted {};
// A node has opened a partition's replica: at startup, or because the partition was assigned to it.
struct ReplicaOpened {
  std::string_view topic;
  int32_t partition;
};
// A follower discards its log and producer state, and continues at the leader's log start offset.
struct FollowerTruncatesFully {
  std::string_view topic;
  int32_t partition;
  int64_t start_offset;
};
// A leader is about to write a producer's batch.
struct LeaderAppends {
  std::string_view topic;
  int32_t partition;
  int64_t first_offset;
  int64_t last_offset;
};
struct BalancerStartsMove {};
// Periodic: an error of tiered storage that is in the health check and will not expire by itself; empty if none is.
struct TieringHealth {
  std::string_view lasting_problem;
};

using Event = std::variant<LocalSegmentsDeleted, RemoteSegmentsDeleted, ReplicaOpened, FollowerTruncatesFully,
                           LeaderAppends, BalancerStartsMove, TieringHealth>;

// Set it only while no other thread runs.
inline std::function<void(const Event&)> observer;

void emit(const auto& event) {
  if (observer) [[unlikely]]
    observer(event);
}

}  // namespace moldau::events
