// LeaderReplica: what the leader of a partition knows of its followers. Decides how far the high watermark may move,
// and which changes of the ISR to propose to the controller (KIP-497, KIP-966). No I/O, one thread.
//
// An object serves one leader epoch; make another when the epoch rises. Pass in everything that happens, then ask for
// the high watermark and for a proposal. Both also depend on the time and on other brokers: ask again when a broker was
// unfenced, and every max_lag_ms / 2. Times are milliseconds of a monotonic clock. Kafka: Partition, Replica. The rules
// and their reasons are in docs/internals/replication.md.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <vector>

#include "base/ids.h"
#include "protocol/error_code.h"

namespace moldau::replication {

// A partition as the metadata has it. The spans need to live only during the call.
struct PartitionState {
  LeaderEpoch leader_epoch{0};
  int32_t partition_epoch = 0;  // counts every change of the partition
  std::span<const int32_t> replicas;
  std::span<const int32_t> adding_replicas;  // those of `replicas` that a reassignment adds
  std::span<const int32_t> isr;              // holds the leader
  bool is_recovering = false;                // LeaderRecoveryState 1: this leader was elected uncleanly
  std::span<const int32_t> lost_replicas;    // those that their brokers have withdrawn as damaged
};

// What the newest metadata says of other brokers.
struct BrokerRegistration {
  int64_t epoch = -1;
  bool is_fenced = true;
  bool is_shutting_down = false;  // in a controlled shutdown
};
class Brokers {
 public:
  virtual ~Brokers() = default;
  // Null: not registered.
  [[nodiscard]] virtual std::optional<BrokerRegistration> find(int32_t broker) const = 0;
};

struct FollowerFetch {
  int32_t broker = -1;
  int64_t broker_epoch = -1;  // -1: the request's version has none
  Offset offset;              // the follower holds everything below
  Offset log_start;           // of the follower's log
};

struct Follower {
  static constexpr int64_t never = std::numeric_limits<int64_t>::min() / 2;

  int32_t broker = -1;
  bool is_in_isr = false;    // as committed by the controller
  bool is_proposed = false;  // a member of the ISR that was proposed and not yet decided on
  bool is_lost = false;      // its broker has withdrawn it as damaged

  // Of its last fetch in this leader epoch; no_offset before the first.
  int64_t broker_epoch = -1;
  Offset log_end = no_offset;
  Offset log_start = no_offset;
  Offset leader_end = no_offset;  // this leader's log end at that time
  int64_t fetch_time_ms = never;
  // When it certainly followed this leader: a fetch proves that the follower has got the answer to the one before. The
  // fetch itself may have waited long, if this process was frozen.
  int64_t followed_time_ms = never;
  int64_t caught_up_time_ms = never;  // when it last held all that this leader held
};

// An ISR to ask the controller for, by AlterPartition with leaderRecoveryState 0.
struct IsrProposal {
  struct Member {
    int32_t broker = -1;
    int64_t broker_epoch =
        -1;  // of the fetch that proved it caught up; -1: the leader itself, or it has not fetched yet
    friend bool operator==(const Member&, const Member&) = default;
  };
  LeaderEpoch leader_epoch;
  int32_t partition_epoch = 0;
  std::vector<Member> isr;
  int32_t joining = 0;  // how many members are new, and how many of the committed ones are missing
  int32_t leaving = 0;
  friend bool operator==(const IsrProposal&, const IsrProposal&) = default;
};

// The controller's answer to a proposal. For an answer that never came, `error` is request_timed_out.
struct IsrAnswer {
  protocol::ErrorCode error = protocol::ErrorCode::none;  // of the partition, or of the whole response
  // The state after the change, if there is no error. The span needs to live only during the call.
  LeaderEpoch leader_epoch;
  int32_t partition_epoch = 0;
  std::span<const int32_t> isr;
  bool is_recovering = false;
};

enum class ProposalOutcome : uint8_t {
  accepted,         // the ISR changed
  refused,          // the ISR stays as it was
  awaits_metadata,  // the partition has changed meanwhile; update() will tell how
  to_repeat,        // unknown whether it was applied; propose() gives it again
  outdated,         // newer metadata has already decided on this proposal
};

struct LeaderOptions {
  int32_t broker = -1;          // this one
  int64_t max_lag_ms = 30'000;  // replica.lag.time.max.ms
};

class LeaderReplica {
 public:
  // `log_end` is where the epoch starts.
  LeaderReplica(LeaderOptions options, const PartitionState& state, Offset log_end, int64_t now_ms);

  // --- what happens ---
  // Newer metadata of the same leader epoch. Ignores a lower partition epoch. An equal one decides on no proposal: it
  // is the record of a change that answered() has already reported.
  void update(const PartitionState& state, int64_t now_ms);
  // This log now ends at `log_end`.
  void appended(Offset log_end, int64_t now_ms);
  // A follower fetches, from an offset and an epoch that this log has. Otherwise refuse the fetch with the returned
  // error: unknown_leader_epoch if the broker has no replica, as far as this leader knows, and not_leader_or_follower
  // if the broker was restarted after it sent this.
  [[nodiscard]] protocol::ErrorCode fetched(const FollowerFetch& fetch, int64_t now_ms, const Brokers& brokers);
  // The controller has answered `proposal`, or will not. Call this exactly once for each that propose() gave.
  ProposalOutcome answered(const IsrProposal& proposal, const IsrAnswer& answer);

  // --- what follows from it ---
  // Up to where every replica that counts holds the log. `own_end` is how much of this log may count: its end, or what
  // is on stable storage. May be lower than before; the high watermark itself never falls. Null: it has to stand still.
  [[nodiscard]] std::optional<Offset> high_watermark(Offset own_end, int32_t min_insync_replicas, int64_t now_ms,
                                                     const Brokers& brokers) const;
  // The proposal to send to the controller now, if any. There is at most one at a time. The controller must get the
  // proposals of a broker in the order in which they were sent. After an error the same one may follow at once, so send
  // requests at a limited rate.
  [[nodiscard]] std::optional<IsrProposal> propose(Offset high_watermark, int64_t now_ms, const Brokers& brokers);
  // The lowest log start of all live replicas: DeleteRecords is done once it is there. no_offset: one has not fetched
  // yet.
  [[nodiscard]] Offset low_watermark(Offset own_log_start, const Brokers& brokers) const;

  // --- the state ---
  [[nodiscard]] LeaderEpoch leader_epoch() const { return leader_epoch_; }
  [[nodiscard]] int32_t partition_epoch() const { return partition_epoch_; }
  // Until the high watermark is here, this leader does not know what is committed: ListOffsets answers clients who ask
  // for the latest offset with OFFSET_NOT_AVAILABLE.
  [[nodiscard]] Offset epoch_start() const { return epoch_start_; }
  [[nodiscard]] std::span<const Follower> followers() const { return followers_; }
  // The committed ISR; this broker comes first.
  [[nodiscard]] std::vector<int32_t> isr() const;
  [[nodiscard]] int32_t isr_size() const { return isr_size_; }
  // With fewer members than min.insync.replicas, or than replicas if those are fewer. acks=all gets
  // NOT_ENOUGH_REPLICAS.
  [[nodiscard]] bool is_under_min_isr(int32_t min_insync_replicas) const;
  // Whether every member of the ISR holds the whole log. Otherwise time alone may shrink the ISR.
  [[nodiscard]] bool is_isr_at_log_end() const;
  // Whether this fetch would replace what is known of its follower with less. The follower may have truncated, or the
  // fetch may be an old one from a connection that it has given up.
  [[nodiscard]] bool is_regression(const FollowerFetch& fetch) const;
  // Replicas that are still being added do not count as missing.
  [[nodiscard]] bool is_under_replicated() const { return isr_size_ < replication_factor_; }

 private:
  enum class InFlight : uint8_t { none, sent, to_repeat, awaits_metadata };

  void take(const PartitionState& state, int64_t now_ms);
  void set_isr(std::span<const int32_t> isr);
  void end_proposal();
  [[nodiscard]] bool is_caught_up(const Follower& follower, int64_t now_ms) const;
  [[nodiscard]] bool may_join(const Follower& follower, Offset high_watermark, int64_t now_ms,
                              const Brokers& brokers) const;
  [[nodiscard]] bool counts(const Follower& follower, int64_t now_ms, const Brokers& brokers) const;

  LeaderOptions options_;
  LeaderEpoch leader_epoch_;
  Offset epoch_start_;
  Offset log_end_;
  std::vector<Follower> followers_;
  int32_t partition_epoch_ = 0;
  int32_t isr_size_ = 1;
  int32_t replication_factor_ = 1;
  bool is_recovering_ = false;
  InFlight in_flight_ = InFlight::none;
  IsrProposal proposal_;  // the one in flight
};

}  // namespace moldau::replication
