#include "quorum/raft/elections.h"

#include <algorithm>

#include "base/assert.h"
#include "base/backoff_policy.h"

namespace moldau::raft {

using protocol::ErrorCode;

static constexpr int64_t never = INT64_MAX;
static constexpr int64_t initial_backoff_ms = 20;  // after a failed vote round; doubles with each failure

Elections::Elections(ElectionOptions options, const std::optional<QuorumState>& state, LeaderEpoch last_log_epoch)
    : options_(std::move(options)), epoch_(last_log_epoch) {
  if (!state || LeaderEpoch(state->leader_epoch) < epoch_) return;
  epoch_ = LeaderEpoch(state->leader_epoch);
  leader_ = state->leader_id;
  is_leader_from_disk_ = true;
  if (state->voted_id >= 0) voted_for_ = ReplicaKey{state->voted_id, state->voted_directory_id};
  // A restarted leader must not resume its epoch: the records it sent before the crash may differ from those on its
  // disk.
  if (leader_ >= 0 && leader_ != options_.self.id) role_ = Role::follower;
}

QuorumState Elections::quorum_state(int16_t kraft_version) const {
  QuorumState state;
  state.leader_id = leader_;
  state.leader_epoch = epoch_.value();
  // Once the epoch has a leader, no more votes are granted, so the vote need not be stored.
  if (leader_ < 0 && voted_for_) state.voted_id = voted_for_->id;
  state.data_version = kraft_version >= 1 ? int16_t{1} : int16_t{0};
  if (state.data_version == 1 && state.voted_id >= 0) state.voted_directory_id = voted_for_->directory_id;
  if (state.data_version == 0)
    for (const ReplicaKey& voter : voters_) state.current_voters.push_back(voter.id);
  return state;
}

bool Elections::is_voter() const {
  return std::ranges::any_of(voters_, [this](const ReplicaKey& voter) { return voter.matches(options_.self); });
}

void Elections::set_voters(std::vector<ReplicaKey> voters, int64_t now_ms) {
  const bool was_voter = is_voter();
  voters_ = std::move(voters);
  if (!was_voter && is_voter()) deadline_ms_ = now_ms;
}

void Elections::set_removal_pending(bool is_removal_pending, int64_t now_ms) {
  if (is_removal_pending && !is_removal_pending_)
    deadline_ms_ = std::max(deadline_ms_, now_ms + with_jitter(options_.election_timeout_ms));
  is_removal_pending_ = is_removal_pending;
}

// --- campaigning ---

int64_t Elections::next_tick_ms() const {
  return (is_voter() || is_removal_pending_) && role_ != Role::leader && !is_missing_committed_records_ ? deadline_ms_
                                                                                                        : never;
}

void Elections::tick(int64_t now_ms) {
  if (now_ms >= next_tick_ms()) campaign(true, now_ms);
}

void Elections::campaign(bool is_pre_vote, int64_t now_ms) {
  // A pre-vote leaves the epoch unchanged, so an isolated voter cannot keep increasing its epoch and depose the leader
  // when it rejoins (Raft dissertation, section 9.6).
  if (!is_pre_vote) {
    epoch_ = epoch_ + 1;
    leader_ = -1;
    voted_for_ = options_.self;
  }
  role_ = is_pre_vote ? Role::prospective : Role::candidate;
  vote_round_ = VoteRound{++vote_round_count_, epoch_, is_pre_vote};
  granted_.clear();
  if (is_voter()) granted_.insert(options_.self.id);
  rejected_.clear();
  blank_votes_ = is_voter() && counts_as_blank(now_ms) ? 1 : 0;
  deadline_ms_ = now_ms + with_jitter(options_.election_timeout_ms);
  tally_votes(now_ms);
}

// Blank votes do not count toward a majority: a blank voter may have lost records that it acknowledged, so its vote
// does not prove that the candidate has those records. A unanimous vote still wins, because it proves that no surviving
// log is more up to date than the candidate's.
bool Elections::has_won() const {
  const size_t non_blank_votes = granted_.size() - blank_votes_;
  return non_blank_votes > voters_.size() / 2 || granted_.size() == voters_.size();
}

// Whether any voter has yet to respond. Ignores a crashed leader, which never responds; otherwise a split vote would
// cost a full election timeout.
bool Elections::has_pending_votes() const {
  return std::ranges::any_of(voters_, [this](const ReplicaKey& voter) {
    return voter.id != lost_leader_ && !granted_.contains(voter.id) && !rejected_.contains(voter.id);
  });
}

void Elections::tally_votes(int64_t now_ms) {
  if (has_won()) {
    if (vote_round_->is_pre_vote) return campaign(false, now_ms);
    role_ = Role::leader;
    leader_ = options_.self.id;
    is_leader_from_disk_ = false;
    blank_until_ms_ = INT64_MIN;
    vote_round_.reset();
    failed_rounds_ = 0;
    lost_leader_ = -1;
  } else if (!has_pending_votes()) {
    const int64_t backoff_ms = BackoffPolicy{initial_backoff_ms, options_.backoff_max_ms}.delay_ms(failed_rounds_++);
    deadline_ms_ = std::min(deadline_ms_, now_ms + with_jitter(std::max<int64_t>(backoff_ms / 2, 1)));
  }
}

void Elections::on_vote_response(const VoteRound& vote_round, int32_t voter, const VoteResult& response,
                                 int64_t now_ms) {
  if (vote_round_ != vote_round || granted_.contains(voter) || rejected_.contains(voter)) return;
  (response.is_granted ? granted_ : rejected_).insert(voter);
  if (response.is_granted && response.is_blank) ++blank_votes_;
  tally_votes(now_ms);
}

// --- voting ---

// Moves to a newer epoch, discarding the previous role, vote and leader (Raft paper, section 5.1).
void Elections::advance_epoch(LeaderEpoch epoch, int64_t now_ms) {
  MOLDAU_ASSERT(epoch > epoch_);
  epoch_ = epoch;
  leader_ = -1;
  is_leader_from_disk_ = false;
  voted_for_.reset();
  role_ = Role::unattached;
  vote_round_.reset();
  deadline_ms_ = now_ms + with_jitter(options_.election_timeout_ms);
}

Elections::VoteResult Elections::vote(const VoteRequestInfo& request, EpochEnd log_end, int64_t now_ms) {
  if (request.epoch < epoch_) return {ErrorCode::fenced_leader_epoch, false};
  if (request.epoch > epoch_) advance_epoch(request.epoch, now_ms);
  // Election restriction (Raft paper, section 5.4.1): the candidate's log must be at least as up to date as ours, by
  // last epoch and then end offset. Any two majorities overlap, so the winner has every committed record.
  const bool is_up_to_date = request.log_end >= log_end;
  // If both logs are empty, assume a new cluster.
  const bool both_logs_empty = log_end.end_offset == Offset(0) && request.log_end.end_offset == Offset(0);
  const bool is_blank = counts_as_blank(now_ms);
  // A blank voter (one that may have lost its log) rejects an Apache Kafka candidate, which would count the blank vote
  // toward its majority.
  if (!is_up_to_date || (is_blank && !request.knows_blank_logs && !both_logs_empty)) return {};
  if (request.is_pre_vote) {
    // KIP-996: deny a pre-vote while in contact with a leader, so that a rejoining node cannot depose that leader. A
    // pre-vote is not binding, so it is not recorded.
    const bool has_leader = role_ == Role::leader || (role_ == Role::follower && has_fetched_from_leader_);
    return {.is_granted = !has_leader, .is_blank = is_blank};
  }
  // One vote per epoch ensures at most one leader per epoch (Raft paper, section 5.2). A retry from the same candidate
  // is granted again, since the response may have been lost.
  if (leader_ >= 0 || (voted_for_ && !(*voted_for_ == request.candidate))) return {};
  voted_for_ = request.candidate;
  if (request.candidate.id != options_.self.id) {
    role_ = Role::unattached;
    vote_round_.reset();
    deadline_ms_ = now_ms + with_jitter(options_.election_timeout_ms);
  }
  return {.is_granted = true, .is_blank = is_blank};
}

// --- leader tracking ---

bool Elections::observe_epoch(LeaderEpoch epoch, int32_t leader, int64_t now_ms) {
  if (epoch < epoch_) return true;
  if (epoch > epoch_) advance_epoch(epoch, now_ms);
  if (leader < 0 || leader == options_.self.id) return true;
  if (leader_ >= 0 && leader_ != leader && !is_leader_from_disk_) return false;
  if (role_ == Role::follower && leader_ == leader) return true;
  // Reset the timer only for a new leader. Otherwise, two nodes reporting a dead leader to each other would postpone
  // the election forever.
  if (leader_ < 0) deadline_ms_ = now_ms + options_.fetch_timeout_ms;
  leader_ = leader;
  role_ = Role::follower;
  vote_round_.reset();
  has_fetched_from_leader_ = false;
  return true;
}

void Elections::on_leader_response(bool is_caught_up, int64_t now_ms) {
  if (role_ != Role::follower) return;
  has_fetched_from_leader_ = true;
  is_leader_from_disk_ = false;
  failed_rounds_ = 0;
  lost_leader_ = -1;
  deadline_ms_ = now_ms + options_.fetch_timeout_ms;
  if (!is_caught_up) return;
  options_.is_blank = false;
  blank_until_ms_ = INT64_MIN;
}

void Elections::on_leader_lost(int64_t now_ms) {
  if (role_ != Role::follower) return;
  role_ = Role::unattached;
  lost_leader_ = leader_;
  deadline_ms_ = std::min(deadline_ms_, now_ms + with_jitter(initial_backoff_ms));
}

void Elections::on_leader_resigned(LeaderEpoch epoch, size_t rank, int64_t now_ms) {
  if (epoch != epoch_ || role_ != Role::follower) return;
  role_ = Role::unattached;
  deadline_ms_ = now_ms + static_cast<int64_t>(rank) * options_.election_timeout_ms / 4;
}

void Elections::resign(int64_t now_ms) {
  if (role_ != Role::leader) return;
  role_ = Role::unattached;
  deadline_ms_ = now_ms + 2 * options_.election_timeout_ms;
}

}  // namespace moldau::raft
