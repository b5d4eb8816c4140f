// Elections: one node's leader election state machine for the metadata quorum (KIP-595). Performs no I/O.
//
// A voter without a leader first runs a pre-vote (KIP-996), which cannot disrupt the quorum. Only after winning the
// pre-vote does the voter bump the epoch and request real votes. The caller must call tick() at next_tick_ms(). After
// every call into this class, the caller must persist any change to quorum_state() before it responds or sends the Vote
// requests for vote_round(). Single-threaded; all times are monotonic milliseconds.
//
// In a static quorum, voters are identified only by node ID. A voter whose disk was replaced would vote as if it still
// had its log, and committed metadata could be lost. Such a voter, its log and its votes are therefore marked *blank*
// (a Moldau extension) until the voter first catches up with a leader. A candidate needs non-blank votes from a
// majority of all voters, or a unanimous vote. In a new cluster all voters are blank, so the first election must be
// unanimous.
//
// A voter cannot detect that its disk was rolled back to a volume snapshot. Every voter therefore counts as blank for a
// few seconds after startup, or until it catches up with a leader. When voters start together, the election must then
// be unanimous, so the voter with the most up-to-date log wins.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <vector>

#include "base/ids.h"
#include "protocol/error_code.h"
#include "quorum/raft/fetch_position.h"
#include "quorum/raft/quorum_state.h"
#include "quorum/raft/voters.h"

namespace moldau::raft {

struct ElectionOptions {
  ReplicaKey self;
  int64_t election_timeout_ms = 1000;  // controller.quorum.election.timeout.ms
  int64_t fetch_timeout_ms = 2000;     // controller.quorum.fetch.timeout.ms
  int64_t backoff_max_ms = 1000;       // controller.quorum.election.backoff.max.ms
  bool is_blank = false;
  std::function<uint64_t()> random = [] { return uint64_t{0}; };
};

class Elections {
 public:
  enum class Role : uint8_t {
    unattached,   // no known leader
    prospective,  // requesting pre-votes
    candidate,    // requesting votes
    follower,
    leader,
  };

  // `state` is the content of the quorum-state file; null if there is none.
  Elections(ElectionOptions options, const std::optional<QuorumState>& state, LeaderEpoch last_log_epoch);

  // Sets the voters from the latest VotersRecord, which takes effect before it is committed (KIP-853).
  void set_voters(std::vector<ReplicaKey> voters, int64_t now_ms);
  [[nodiscard]] const std::vector<ReplicaKey>& voters() const { return voters_; }
  [[nodiscard]] bool is_voter() const;
  // Sets whether this node was removed by a VotersRecord that is not known to be committed. If only this node's log has
  // that record, it is possible that no other node can win an election. This node must therefore still campaign,
  // without counting its own vote (Raft dissertation, section 4.2.2).
  void set_removal_pending(bool is_removal_pending, int64_t now_ms);
  // Until time `ms`, this voter's votes are blank: they count only in a unanimous election.
  void treat_as_blank_until(int64_t ms) { blank_until_ms_ = ms; }
  // A voter that is missing records known to be committed does not campaign, because its voter set may be stale.
  void set_missing_committed_records(bool is_missing) { is_missing_committed_records_ = is_missing; }
  [[nodiscard]] const ReplicaKey& self() const { return options_.self; }

  [[nodiscard]] Role role() const { return role_; }
  [[nodiscard]] LeaderEpoch epoch() const { return epoch_; }
  // The leader known to this node; -1 if unknown.
  [[nodiscard]] int32_t leader() const { return role_ == Role::leader || role_ == Role::follower ? leader_ : -1; }
  // The state that must survive a restart. `kraft_version` selects the format.
  [[nodiscard]] QuorumState quorum_state(int16_t kraft_version) const;

  // A round of Vote requests. The request to each other voter is retried until that voter responds or the round ends.
  struct VoteRound {
    uint64_t number = 0;
    LeaderEpoch epoch{0};
    bool is_pre_vote = false;
    friend bool operator==(const VoteRound&, const VoteRound&) = default;
  };
  [[nodiscard]] const std::optional<VoteRound>& vote_round() const { return vote_round_; }
  // The voters that voted for this leader, including itself.
  [[nodiscard]] const std::set<int32_t>& granting_voters() const { return granted_; }

  // --- events ---

  [[nodiscard]] int64_t next_tick_ms() const;
  void tick(int64_t now_ms);

  struct VoteRequestInfo {
    ReplicaKey candidate;
    LeaderEpoch epoch{0};  // for a pre-vote, the candidate's current epoch
    EpochEnd log_end;
    bool is_pre_vote = false;
    bool knows_blank_logs = true;  // the candidate can tell blank votes from regular votes; false for Apache Kafka
  };
  struct VoteResult {
    protocol::ErrorCode error = protocol::ErrorCode::none;
    bool is_granted = false;
    bool is_blank = false;
  };
  // Handles a vote or pre-vote request. `log_end` holds the local log's last epoch and log end offset.
  [[nodiscard]] VoteResult vote(const VoteRequestInfo& request, EpochEnd log_end, int64_t now_ms);
  void on_vote_response(const VoteRound& vote_round, int32_t voter, const VoteResult& response, int64_t now_ms);

  // Records an epoch and its leader (-1 if unknown) as reported by another node. Returns false if the epoch already has
  // a different leader, which must never happen.
  [[nodiscard]] bool observe_epoch(LeaderEpoch epoch, int32_t leader, int64_t now_ms);
  // Records a fetch response from the leader. Set `is_caught_up` if the local log has reached the response's high
  // watermark.
  void on_leader_response(bool is_caught_up, int64_t now_ms);
  // Starts an election early because the leader appears to have crashed. If the leader is still alive, the pre-vote
  // fails.
  void on_leader_lost(int64_t now_ms);
  // Handles EndQuorumEpoch. `rank` is this node's index among the preferred successors, best first. Elections are
  // staggered by rank to avoid a split vote.
  void on_leader_resigned(LeaderEpoch epoch, size_t rank, int64_t now_ms);
  // Gives up leadership, and delays this node's next campaign so that the other voters go first.
  void resign(int64_t now_ms);

  // Call on the leader when a record from its epoch is committed. The leader's log is then no longer blank.
  void on_commit() { options_.is_blank = false; }

  // Whether the log may be missing records that this node has acknowledged.
  [[nodiscard]] bool is_blank() const { return options_.is_blank; }

 private:
  [[nodiscard]] bool counts_as_blank(int64_t now_ms) const { return options_.is_blank || now_ms < blank_until_ms_; }
  [[nodiscard]] bool has_won() const;
  [[nodiscard]] bool has_pending_votes() const;
  // Returns a random time in [ms, 2 * ms), which makes split votes unlikely (Raft paper, section 5.2).
  [[nodiscard]] int64_t with_jitter(int64_t ms) const { return ms + static_cast<int64_t>(options_.random() % ms); }
  void advance_epoch(LeaderEpoch epoch, int64_t now_ms);
  void campaign(bool is_pre_vote, int64_t now_ms);
  void tally_votes(int64_t now_ms);

  ElectionOptions options_;
  std::vector<ReplicaKey> voters_;
  bool is_removal_pending_ = false;
  Role role_ = Role::unattached;
  LeaderEpoch epoch_;
  int32_t leader_ = -1;  // this epoch's leader; kept after contact is lost, as an epoch has at most one leader
  std::optional<ReplicaKey> voted_for_;
  bool is_leader_from_disk_ = false;  // `leader_` was read from quorum-state and is not yet confirmed
  bool is_missing_committed_records_ = false;
  int64_t blank_until_ms_ = INT64_MIN;
  bool has_fetched_from_leader_ = false;
  int32_t lost_leader_ = -1;  // the previous leader, if it appears to have crashed
  int64_t deadline_ms_ = 0;   // when the fetch or election timeout expires
  std::optional<VoteRound> vote_round_;
  uint64_t vote_round_count_ = 0;
  int failed_rounds_ = 0;  // failed vote rounds since the last known leader; sets the backoff
  std::set<int32_t> granted_;
  std::set<int32_t> rejected_;
  size_t blank_votes_ = 0;  // number of granted votes that are blank
};

}  // namespace moldau::raft
