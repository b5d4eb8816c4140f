#include "raft/elections.h"

#include <algorithm>

#include "base/assert.h"
#include "base/mutant.h"

namespace moldau::raft {

using protocol::ErrorCode;

static constexpr int64_t never = INT64_MAX;
static constexpr int64_t first_backoff_ms = 20;  // after a failed round; doubles each time

Elections::Elections(ElectionOptions options, const std::optional<QuorumState>& state, LeaderEpoch last_epoch_of_log)
    : options_(std::move(options)), epoch_(last_epoch_of_log) {
  if (!state || LeaderEpoch(state->leader_epoch) < epoch_) return;
  epoch_ = LeaderEpoch(state->leader_epoch);
  leader_ = state->leader_id;
  is_leader_from_disk_ = true;
  if (state->voted_id >= 0) voted_ = ReplicaKey{state->voted_id, state->voted_directory_id};
  // A restarted leader must not resume its epoch: the records it sent before the crash may differ from those on its
  // disk.
  if (leader_ >= 0 && leader_ != options_.self.id) role_ = Role::follower;
}

QuorumState Elections::quorum_state(int16_t kraft_version) const {
  QuorumState state;
  state.leader_id = leader_;
  state.leader_epoch = epoch_.value();
  // Once the epoch has a leader, no more votes are granted, so the vote need not be stored.
  if (leader_ < 0 && voted_) state.voted_id = voted_->id;
  state.data_version = kraft_version >= 1 ? int16_t{1} : int16_t{0};
  if (state.data_version == 1 && state.voted_id >= 0) state.voted_directory_id = voted_->directory_id;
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

void Elections::set_leaving(bool is_leaving, int64_t now_ms) {
  if (is_leaving && !is_leaving_) deadline_ms_ = std::max(deadline_ms_, now_ms + spread(options_.election_timeout_ms));
  is_leaving_ = is_leaving && !MOLDAU_MUTANT("removed-voter-never-stands");
}

// --- campaigning ---

int64_t Elections::wake_ms() const {
  return (is_voter() || is_leaving_) && role_ != Role::leader && !is_behind_ ? deadline_ms_ : never;
}

void Elections::tick(int64_t now_ms) {
  if (now_ms >= wake_ms()) ask(true, now_ms);
}

void Elections::ask(bool is_pre_vote, int64_t now_ms) {
  // A pre-vote leaves the epoch unchanged, so an isolated voter cannot inflate it (Raft dissertation, section 9.6).
  if (!is_pre_vote) {
    epoch_ = epoch_ + 1;
    leader_ = -1;
    voted_ = options_.self;
  }
  role_ = is_pre_vote ? Role::prospective : Role::candidate;
  ballot_ = Ballot{++ballots_, epoch_, is_pre_vote};
  granted_.clear();
  if (is_voter()) granted_.insert(options_.self.id);
  refused_.clear();
  blank_votes_ = is_voter() && counts_as_blank(now_ms) ? 1 : 0;
  deadline_ms_ = now_ms + spread(options_.election_timeout_ms);
  count(now_ms);
}

// A blank vote does not prove that the candidate has the records that the voter once acknowledged. A unanimous vote
// does prove that no surviving log is more up to date.
bool Elections::has_won() const {
  const size_t counted = granted_.size() - (MOLDAU_MUTANT("blank-voter-votes") ? 0 : blank_votes_);
  return counted > voters_.size() / 2 || granted_.size() == voters_.size();
}

// Ignores a crashed leader, which never responds. Waiting for it would make a split vote cost a full election timeout.
bool Elections::awaits_answer() const {
  return std::ranges::any_of(voters_, [this](const ReplicaKey& voter) {
    return voter.id != lost_leader_ && !granted_.contains(voter.id) && !refused_.contains(voter.id);
  });
}

void Elections::count(int64_t now_ms) {
  if (has_won()) {
    if (ballot_->is_pre_vote) return ask(false, now_ms);
    role_ = Role::leader;
    leader_ = options_.self.id;
    is_leader_from_disk_ = false;
    awaits_all_until_ms_ = INT64_MIN;
    ballot_.reset();
    lost_rounds_ = 0;
    lost_leader_ = -1;
  } else if (!awaits_answer()) {
    const int64_t longest_ms = std::min(options_.backoff_max_ms, first_backoff_ms << std::min(lost_rounds_++, 20));
    deadline_ms_ = std::min(deadline_ms_, now_ms + spread(std::max<int64_t>(longest_ms / 2, 1)));
  }
}

void Elections::answered(const Ballot& ballot, int32_t voter, const Answer& answer, int64_t now_ms) {
  if (ballot_ != ballot || granted_.contains(voter) || refused_.contains(voter)) return;
  (answer.is_granted ? granted_ : refused_).insert(voter);
  if (answer.is_granted && answer.is_blank) ++blank_votes_;
  count(now_ms);
}

// --- voting ---

// Moves to a newer epoch, discarding the previous role, vote and leader (Raft paper, section 5.1).
void Elections::enter(LeaderEpoch epoch, int64_t now_ms) {
  MOLDAU_ASSERT(epoch > epoch_);
  epoch_ = epoch;
  leader_ = -1;
  is_leader_from_disk_ = false;
  voted_.reset();
  role_ = Role::unattached;
  ballot_.reset();
  deadline_ms_ = now_ms + spread(options_.election_timeout_ms);
}

Elections::Answer Elections::vote(const Question& question, EpochEnd log_end, int64_t now_ms) {
  if (question.epoch < epoch_) return {ErrorCode::fenced_leader_epoch, false};
  if (question.epoch > epoch_) enter(question.epoch, now_ms);
  // Election restriction (Raft paper, section 5.4.1): the candidate's log must be at least as up to date as ours, by
  // last epoch and then end offset. Any two majorities overlap, so the winner has every committed record.
  const bool has_all = question.log_end >= log_end || MOLDAU_MUTANT("vote-for-a-shorter-log");
  // If both logs are empty, assume a new cluster.
  const bool are_empty = log_end.end_offset == Offset(0) && question.log_end.end_offset == Offset(0);
  const bool is_blank = counts_as_blank(now_ms);
  // A blank voter rejects a candidate that would count its vote as a regular one.
  if (!has_all || (is_blank && !question.knows_blank_logs && !are_empty)) return {};
  if (question.is_pre_vote) {
    // KIP-996: deny a pre-vote while in contact with a leader, so that a rejoining node cannot depose it. A pre-vote is
    // not binding, so it is not recorded.
    const bool has_leader = role_ == Role::leader || (role_ == Role::follower && has_heard_leader_);
    return {.is_granted = !has_leader || MOLDAU_MUTANT("pre-vote-against-a-leader"), .is_blank = is_blank};
  }
  // One vote per epoch ensures at most one leader per epoch (Raft paper, section 5.2). A retry from the same candidate
  // is granted again, since the response may have been lost.
  if (leader_ >= 0 || (voted_ && !(*voted_ == question.candidate) && !MOLDAU_MUTANT("two-votes-in-an-epoch")))
    return {};
  voted_ = question.candidate;
  if (question.candidate.id != options_.self.id) {
    role_ = Role::unattached;
    ballot_.reset();
    deadline_ms_ = now_ms + spread(options_.election_timeout_ms);
  }
  return {.is_granted = true, .is_blank = is_blank};
}

// --- leader tracking ---

bool Elections::learn(LeaderEpoch epoch, int32_t leader, int64_t now_ms) {
  if (epoch < epoch_) return true;
  if (epoch > epoch_) enter(epoch, now_ms);
  if (leader < 0 || leader == options_.self.id) return true;
  if (leader_ >= 0 && leader_ != leader && !is_leader_from_disk_) return false;
  if (role_ == Role::follower && leader_ == leader) return true;
  // Reset the timer only for a new leader. Otherwise, two nodes reporting a dead leader to each other would postpone
  // the election forever.
  if (leader_ < 0) deadline_ms_ = now_ms + options_.fetch_timeout_ms;
  leader_ = leader;
  role_ = Role::follower;
  ballot_.reset();
  has_heard_leader_ = false;
  return true;
}

void Elections::hear_leader(bool is_caught_up, int64_t now_ms) {
  if (role_ != Role::follower) return;
  has_heard_leader_ = true;
  is_leader_from_disk_ = false;
  lost_rounds_ = 0;
  lost_leader_ = -1;
  deadline_ms_ = now_ms + options_.fetch_timeout_ms;
  if (!is_caught_up) return;
  options_.is_blank = false;
  awaits_all_until_ms_ = INT64_MIN;
}

void Elections::lose_leader(int64_t now_ms) {
  if (role_ != Role::follower) return;
  role_ = Role::unattached;
  lost_leader_ = leader_;
  deadline_ms_ = std::min(deadline_ms_, now_ms + spread(first_backoff_ms));
}

void Elections::leader_resigned(LeaderEpoch epoch, size_t rank, int64_t now_ms) {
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
