// Followers: the replication progress of the nodes that fetch the metadata log from this leader. Voters count toward
// the high watermark; observers, such as brokers, do not.
//
// Part of the leader state. `now_ms` is monotonic; `wall_ms` is wall-clock time, which DescribeQuorum reports.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "protocol/messages/describe_quorum_response.h"
#include "quorum/raft/voters.h"

namespace moldau::raft {

class Followers {
 public:
  // Records a fetch: the replica has flushed all records below `offset`. `log_end` is the leader's log end offset.
  void on_fetch(const ReplicaKey& replica, Offset offset, Offset log_end, int64_t now_ms, int64_t wall_ms);

  // The highest end offset that a majority of voters has reached. `leader_end` is the leader's flushed end offset.
  [[nodiscard]] Offset majority_end_offset(const std::vector<ReplicaKey>& voters, const ReplicaKey& self,
                                           Offset leader_end) const;
  // The latest time T such that a majority of voters has fetched at or after T; INT64_MIN if a majority has never
  // fetched. The leader counts as fetching at `now_ms`.
  [[nodiscard]] int64_t majority_contact_ms(const std::vector<ReplicaKey>& voters, const ReplicaKey& self,
                                            int64_t now_ms) const;
  [[nodiscard]] std::optional<int64_t> last_contact_ms(const ReplicaKey& replica) const;
  [[nodiscard]] Offset end_offset_of(const ReplicaKey& replica) const;
  // The node's metadata directory ID; zero if the node has not reported it.
  [[nodiscard]] Uuid directory_id_of(int32_t node) const;

  using State = protocol::DescribeQuorumResponse::ReplicaState;
  // The offset and timestamps are -1 for a voter that has never fetched.
  [[nodiscard]] State describe(const ReplicaKey& voter) const;
  // Describes all non-voters, and expires replicas that have not fetched for five minutes.
  [[nodiscard]] std::vector<State> describe_observers(const std::vector<ReplicaKey>& voters, int64_t wall_ms);

 private:
  struct Progress {
    Uuid directory_id;
    Offset offset{0};
    Offset log_end_at_fetch = no_offset;  // the leader's log end offset at the last fetch
    int64_t last_contact_ms = 0;          // time of the last fetch, on the monotonic clock
    int64_t last_fetch_ms = -1;
    int64_t last_caught_up_ms = -1;
  };
  [[nodiscard]] const Progress* find(const ReplicaKey& replica) const;
  [[nodiscard]] static State state_of(int32_t id, const Progress& progress);

  std::map<int32_t, Progress> progress_;  // keyed by node ID, since a node has one metadata directory
};

}  // namespace moldau::raft
