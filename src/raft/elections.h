// Elections: who leads the metadata quorum, as one of its nodes sees it (KIP-595). No I/O.
//
// A voter without a leader first asks whether the others would elect it (pre-vote, KIP-996), which disturbs nobody.
// Only with a majority does it open a new epoch and ask for their votes. The owner calls tick() at wake_ms(). After
// every call it writes quorum_state() to disk if that has changed; only then may it answer, or send what ballot() asks
// for. One thread; all times are monotonic milliseconds.
//
// The voters of a static quorum know each other by node id alone. One whose disk was replaced would vote as if it still
// had its log, and committed metadata could be lost. Its log is therefore *blank* until it has once caught up with a
// leader. A candidate needs a majority of the voters whose logs are not blank, or the votes of all; a new cluster
// begins with the latter.
//
// A volume that was rolled back to a snapshot cannot know it. So for its first seconds every voter counts as blank,
// unless it hears a leader: of voters that start together, the one with the longest log is elected.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <vector>

#include "base/ids.h"
#include "protocol/error_code.h"
#include "raft/fetch_position.h"
#include "raft/quorum_state.h"
#include "raft/voters.h"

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
    unattached,   // knows no leader
    prospective,  // asks whether the others would elect it
    candidate,    // asks for their votes
    follower,
    leader,
  };

  // `state` is the content of the quorum-state file; null if there is none.
  Elections(ElectionOptions options, const std::optional<QuorumState>& state, LeaderEpoch last_epoch_of_log);

  // The voters of the newest record, even if it is not committed yet (KIP-853).
  void set_voters(std::vector<ReplicaKey> voters, int64_t now_ms);
  [[nodiscard]] const std::vector<ReplicaKey>& voters() const { return voters_; }
  [[nodiscard]] bool is_voter() const;
  // Whether this node was a voter before the newest record, which is not known to be committed. Then perhaps only its
  // own log has that record, so nobody else can be elected, and it stands without a vote of its own (Raft
  // thesis, 4.2.2).
  void set_leaving(bool is_leaving, int64_t now_ms);
  // Until then this voter's own votes count as those of a blank log.
  void await_all_voters_until(int64_t ms) { awaits_all_until_ms_ = ms; }
  // While its log lacks records that it knows to be committed, it does not stand: the voters may be others by now.
  void set_behind(bool is_behind) { is_behind_ = is_behind; }
  [[nodiscard]] const ReplicaKey& self() const { return options_.self; }

  [[nodiscard]] Role role() const { return role_; }
  [[nodiscard]] LeaderEpoch epoch() const { return epoch_; }
  // The node that leads, as far as this one knows; -1: none.
  [[nodiscard]] int32_t leader() const { return role_ == Role::leader || role_ == Role::follower ? leader_ : -1; }
  // What must survive a restart. `kraft_version` decides the format.
  [[nodiscard]] QuorumState quorum_state(int16_t kraft_version) const;

  // A round of questions to the other voters. Each is asked until it has answered, or the ballot has changed.
  struct Ballot {
    uint64_t number = 0;
    LeaderEpoch epoch{0};
    bool is_pre_vote = false;
    friend bool operator==(const Ballot&, const Ballot&) = default;
  };
  [[nodiscard]] const std::optional<Ballot>& ballot() const { return ballot_; }
  // Who voted for this leader, itself included.
  [[nodiscard]] const std::set<int32_t>& supporters() const { return granted_; }

  // --- what happens ---

  [[nodiscard]] int64_t wake_ms() const;
  void tick(int64_t now_ms);

  struct Question {
    ReplicaKey candidate;
    LeaderEpoch epoch{0};  // of a pre-vote: the one that the candidate is in
    EpochEnd log_end;
    bool is_pre_vote = false;
    bool knows_blank_logs = true;  // the candidate counts their votes as described above; Apache Kafka's does not
  };
  struct Answer {
    protocol::ErrorCode error = protocol::ErrorCode::none;
    bool is_granted = false;
    bool is_blank = false;
  };
  // `log_end` is that of this node's log.
  [[nodiscard]] Answer vote(const Question& question, EpochEnd log_end, int64_t now_ms);
  void answered(const Ballot& ballot, int32_t voter, const Answer& answer, int64_t now_ms);

  // Somebody says who leads an epoch; -1: not known there either. False: another node leads it, which must never
  // happen.
  [[nodiscard]] bool learn(LeaderEpoch epoch, int32_t leader, int64_t now_ms);
  // The leader has answered a fetch. `is_caught_up`: this log has everything that was committed then.
  void hear_leader(bool is_caught_up, int64_t now_ms);
  // The leader's process seems to be gone. If it is not, a pre-vote finds out.
  void lose_leader(int64_t now_ms);
  // The leader stops and names its successors, the best first (EndQuorumEpoch). `rank` is this node's place among them.
  void leader_resigned(LeaderEpoch epoch, size_t rank, int64_t now_ms);
  // Gives up the leadership. The others elect first.
  void resign(int64_t now_ms);

  // As leader: a record of this epoch is committed.
  void commit() { options_.is_blank = false; }

  // Whether this log may lack what its node has acknowledged.
  [[nodiscard]] bool is_blank() const { return options_.is_blank; }

 private:
  [[nodiscard]] bool counts_as_blank(int64_t now_ms) const {
    return options_.is_blank || now_ms < awaits_all_until_ms_;
  }
  [[nodiscard]] bool has_won() const;
  [[nodiscard]] bool awaits_answer() const;
  [[nodiscard]] int64_t spread(int64_t ms) const { return ms + static_cast<int64_t>(options_.random() % ms); }
  void enter(LeaderEpoch epoch, int64_t now_ms);
  void ask(bool is_pre_vote, int64_t now_ms);
  void count(int64_t now_ms);

  ElectionOptions options_;
  std::vector<ReplicaKey> voters_;
  bool is_leaving_ = false;
  Role role_ = Role::unattached;
  LeaderEpoch epoch_;
  int32_t leader_ = -1;  // whom the epoch has elected, even if it is lost meanwhile: there is no other in this epoch
  std::optional<ReplicaKey> voted_;
  bool is_leader_from_disk_ = false;  // nobody has confirmed `leader_` since the start
  bool is_behind_ = false;
  int64_t awaits_all_until_ms_ = INT64_MIN;
  bool has_heard_leader_ = false;
  int32_t lost_leader_ = -1;  // the last leader, if its process seemed to be gone
  int64_t deadline_ms_ = 0;   // of a leader, or of an answer
  std::optional<Ballot> ballot_;
  uint64_t ballots_ = 0;
  int lost_rounds_ = 0;  // since the last leader
  std::set<int32_t> granted_;
  std::set<int32_t> refused_;
  size_t blank_votes_ = 0;  // among those granted
};

}  // namespace moldau::raft
