// LeaderReplica: a partition leader's view of its followers. Decides how far the high watermark may advance and which
// ISR changes to propose to the controller (KIP-497, KIP-966). Single-threaded; performs no I/O.
//
// An instance serves one leader epoch; create a new instance on an epoch bump. Report every event, then call
// high_watermark() and propose(). Their results also depend on time and broker state, so call both again when a broker
// is unfenced, and every max_lag_ms / 2. Times are monotonic milliseconds. Corresponds to Kafka's Partition and
// Replica. See docs/internals/replication.md for the rules and their rationale.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <vector>

#include "base/ids.h"
#include "protocol/error_code.h"

namespace moldau::replication {

// A partition's state from the metadata. The spans need only be valid during the call.
struct PartitionState {
  LeaderEpoch leader_epoch{0};
  int32_t partition_epoch = 0;  // bumped on every partition change
  std::span<const int32_t> replicas;
  std::span<const int32_t> adding_replicas;   // the subset of `replicas` being added by a reassignment
  std::span<const int32_t> isr;               // includes the leader
  bool is_recovering = false;                 // LeaderRecoveryState 1: this leader was elected uncleanly
  std::span<const int32_t> lost_replicas;     // replicas withdrawn (taken offline) because of corruption
  bool has_eligible_leader_replicas = false;  // the ELR is not empty (KIP-966)
};

// A broker's registration in the latest metadata.
struct BrokerRegistration {
  int64_t epoch = -1;
  bool is_fenced = true;
  bool is_shutting_down = false;  // in a controlled shutdown
};
class Brokers {
 public:
  virtual ~Brokers() = default;
  // Returns null if the broker is not registered.
  [[nodiscard]] virtual std::optional<BrokerRegistration> find(int32_t broker) const = 0;
};

struct FollowerFetch {
  int32_t broker = -1;
  int64_t broker_epoch = -1;  // -1 if the request version lacks the field
  Offset offset;              // the follower has all records below this offset
  Offset log_start;           // the follower's log start offset
};

struct Follower {
  static constexpr int64_t never = std::numeric_limits<int64_t>::min() / 2;

  int32_t broker = -1;
  bool is_in_isr = false;    // as committed by the controller
  bool is_proposed = false;  // in the pending ISR proposal
  bool is_lost = false;      // withdrawn (taken offline) because of corruption

  // From the follower's last fetch in this leader epoch; the offsets are no_offset before the first fetch.
  int64_t broker_epoch = -1;
  Offset log_end = no_offset;
  Offset log_start = no_offset;
  Offset last_fetch_leader_log_end = no_offset;  // the leader's log end offset at the time of that fetch
  int64_t last_fetch_time_ms = never;
  // The last time at which the follower is known to have recognized this leader. This is the time of its second-to-last
  // fetch, because each fetch proves that the follower received the previous response. The arrival time of the last
  // fetch proves nothing, since that request may have been queued while this process was paused.
  int64_t leadership_confirmed_time_ms = never;
  int64_t last_caught_up_time_ms = never;  // when the follower was last caught up to the leader's log end offset
};

// An ISR to request from the controller, using AlterPartition with leaderRecoveryState 0.
struct IsrProposal {
  struct Member {
    int32_t broker = -1;
    // The broker epoch from the member's last fetch (KIP-903); -1 for the leader, or if the member has not fetched yet.
    int64_t broker_epoch = -1;
    friend bool operator==(const Member&, const Member&) = default;
  };
  LeaderEpoch leader_epoch;
  int32_t partition_epoch = 0;
  std::vector<Member> isr;
  int32_t added_count = 0;    // members added to the committed ISR
  int32_t removed_count = 0;  // members removed from the committed ISR
  friend bool operator==(const IsrProposal&, const IsrProposal&) = default;
};

// The controller's response to a proposal. If no response arrived, `error` is request_timed_out.
struct IsrProposalResult {
  protocol::ErrorCode error = protocol::ErrorCode::none;  // the partition-level or top-level error
  // The resulting state, on success. The span need only be valid during the call.
  LeaderEpoch leader_epoch;
  int32_t partition_epoch = 0;
  std::span<const int32_t> isr;
  bool is_recovering = false;
};

enum class ProposalOutcome : uint8_t {
  accepted,         // the ISR changed
  rejected,         // the ISR is unchanged
  awaits_metadata,  // the partition changed concurrently; wait for update()
  needs_retry,      // the outcome is unknown; propose() returns the same proposal again
  outdated,         // newer metadata has already resolved this proposal
};

struct LeaderOptions {
  int32_t broker = -1;          // the local broker ID
  int64_t max_lag_ms = 30'000;  // replica.lag.time.max.ms
};

class LeaderReplica {
 public:
  // `log_end` becomes the leader epoch start offset.
  LeaderReplica(LeaderOptions options, const PartitionState& state, Offset log_end, int64_t now_ms);

  // --- events ---
  //
  // Applies newer metadata for the same leader epoch. Ignores a state with a lower partition epoch. A state with the
  // current partition epoch does not resolve a pending proposal, because it only describes an earlier change that
  // on_proposal_result() has already applied.
  void update(const PartitionState& state, int64_t now_ms);
  // Records the new log end offset after an append.
  void on_append(Offset log_end, int64_t now_ms);
  // Call if the log was replaced or refilled from a backup before it got a record of this epoch.
  void restart_epoch_at(Offset log_end) { epoch_start_ = log_end_ = log_end; }
  // Records a follower fetch whose offset and epoch match this log. If an error is returned, fail the fetch with it:
  // unknown_leader_epoch if the broker is not a known replica, or not_leader_or_follower if its broker epoch is stale.
  [[nodiscard]] protocol::ErrorCode on_fetch(const FollowerFetch& fetch, int64_t now_ms, const Brokers& brokers);
  // Reports the controller's response to `proposal`, or a timeout. Call exactly once for each result of propose().
  ProposalOutcome on_proposal_result(const IsrProposal& proposal, const IsrProposalResult& response);

  // --- decisions ---
  //
  // The minimum log end offset of the replicas that count toward the high watermark. `leader_end` is the leader's log
  // end offset or flushed offset. The result may be lower than before, but the caller must never lower the high
  // watermark. Returns null if the high watermark must not advance.
  [[nodiscard]] std::optional<Offset> high_watermark(Offset leader_end, int32_t min_insync_replicas, int64_t now_ms,
                                                     const Brokers& brokers) const;
  // The proposal to send to the controller now, if any; at most one is in flight. A broker's proposals must reach the
  // controller in order. After an error, the same proposal may be returned again immediately, so rate-limit the
  // requests.
  [[nodiscard]] std::optional<IsrProposal> propose(Offset high_watermark, int64_t now_ms, const Brokers& brokers);
  // The minimum log start offset of all live replicas, which DeleteRecords waits for (KIP-107). Returns no_offset if a
  // live follower has not fetched yet.
  [[nodiscard]] Offset low_watermark(Offset leader_log_start, const Brokers& brokers) const;

  // --- state ---
  [[nodiscard]] LeaderEpoch leader_epoch() const { return leader_epoch_; }
  // The leader epoch start offset. Until the high watermark reaches this offset, it may be lower than the previous
  // leader's high watermark, so client ListOffsets requests for the latest offset fail with OFFSET_NOT_AVAILABLE
  // (KIP-207).
  [[nodiscard]] Offset epoch_start() const { return epoch_start_; }
  [[nodiscard]] std::span<const Follower> followers() const { return followers_; }
  // The committed ISR; this broker comes first.
  [[nodiscard]] std::vector<int32_t> isr() const;
  [[nodiscard]] int32_t isr_size() const { return isr_size_; }
  // min.insync.replicas, capped at the replica count.
  [[nodiscard]] int32_t effective_min_isr(int32_t min_insync_replicas) const;
  // If true, acks=all writes fail with NOT_ENOUGH_REPLICAS.
  [[nodiscard]] bool is_under_min_isr(int32_t min_insync_replicas) const {
    return isr_size_ < effective_min_isr(min_insync_replicas);
  }
  // Whether every ISR member is at the log end offset. If not, the ISR may have to shrink merely because time passes.
  [[nodiscard]] bool is_isr_at_log_end() const;
  // Whether this fetch would move the follower's recorded state backward. The follower may have truncated, or the fetch
  // may be a stale request from an abandoned connection.
  [[nodiscard]] bool is_fetch_regression(const FollowerFetch& fetch) const;
  // Whether the ISR is smaller than the replication factor, which excludes replicas that a reassignment is still
  // adding.
  [[nodiscard]] bool is_under_replicated() const { return isr_size_ < replication_factor_; }

 private:
  enum class ProposalState : uint8_t { none, sent, needs_retry, awaits_metadata };

  void apply_state(const PartitionState& state, int64_t now_ms);
  void set_isr(std::span<const int32_t> isr);
  void end_proposal();
  [[nodiscard]] bool is_caught_up(const Follower& follower, int64_t now_ms) const;
  [[nodiscard]] bool may_join_isr(const Follower& follower, Offset high_watermark, int64_t now_ms,
                                  const Brokers& brokers) const;
  [[nodiscard]] bool counts_for_high_watermark(const Follower& follower, int64_t now_ms, const Brokers& brokers) const;

  LeaderOptions options_;
  LeaderEpoch leader_epoch_;
  Offset epoch_start_;
  Offset log_end_;
  std::vector<Follower> followers_;
  int32_t partition_epoch_ = 0;
  int32_t isr_size_ = 1;
  int32_t replication_factor_ = 1;
  bool is_recovering_ = false;
  bool may_have_elr_ = false;
  ProposalState proposal_state_ = ProposalState::none;
  IsrProposal proposal_;  // the in-flight proposal
};

}  // namespace moldau::replication
