#include "replicas/replication/leader_replica.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/assert.h"

namespace moldau::replication {

// How long a lagging follower may go without fetching. A follower that can reach the controller but not this leader
// would otherwise block all writes until replica.lag.time.max.ms. Matches Kafka's default broker.session.timeout.ms.
static constexpr int64_t max_fetch_gap_ms = 9000;

using protocol::ErrorCode;

static bool contains(std::span<const int32_t> brokers, int32_t broker) {
  return std::ranges::find(brokers, broker) != brokers.end();
}

// Whether the controller would admit the follower to the ISR now (KIP-841). A restarted broker may have lost the
// records that it fetched before, so the broker epoch in the fetch must match the registration (KIP-903).
static bool is_eligible(const Follower& follower, const Brokers& brokers) {
  if (follower.log_end == no_offset || follower.is_lost) return false;
  const auto registration = brokers.find(follower.broker);
  if (!registration || registration->is_fenced || registration->is_shutting_down) return false;
  return follower.broker_epoch == -1 || follower.broker_epoch == registration->epoch;
}

LeaderReplica::LeaderReplica(LeaderOptions options, const PartitionState& state, Offset log_end, int64_t now_ms)
    : options_(options), leader_epoch_(state.leader_epoch), epoch_start_(log_end), log_end_(log_end) {
  apply_state(state, now_ms);
}

void LeaderReplica::update(const PartitionState& state, int64_t now_ms) {
  if (state.partition_epoch < partition_epoch_) return;
  MOLDAU_ASSERT_MSG(state.leader_epoch == leader_epoch_, "a new leader epoch needs a new LeaderReplica");
  // A higher partition epoch resolves the pending proposal: either the controller applied the proposal, or it made
  // another change and will reject the proposal as stale.
  const bool is_resolved = state.partition_epoch > partition_epoch_;
  if (is_resolved) end_proposal();
  apply_state(state, now_ms);
}

void LeaderReplica::apply_state(const PartitionState& state, int64_t now_ms) {
  std::vector<Follower> followers;
  replication_factor_ = 0;
  for (const int32_t broker : state.replicas) {
    if (!contains(state.adding_replicas, broker)) ++replication_factor_;
    if (broker == options_.broker) continue;
    const auto existing = std::ranges::find(followers_, broker, &Follower::broker);
    if (existing != followers_.end()) {
      followers.push_back(*existing);
    } else {
      // Give an ISR member time to send its first fetch.
      followers.push_back(
          {.broker = broker, .last_caught_up_time_ms = contains(state.isr, broker) ? now_ms : Follower::never});
    }
  }
  for (Follower& follower : followers) follower.is_lost = contains(state.lost_replicas, follower.broker);
  followers_ = std::move(followers);
  partition_epoch_ = state.partition_epoch;
  is_recovering_ = state.is_recovering;
  may_have_elr_ = state.has_eligible_leader_replicas;
  set_isr(state.isr);
}

void LeaderReplica::set_isr(std::span<const int32_t> isr) {
  isr_size_ = 1;
  for (Follower& follower : followers_) {
    follower.is_in_isr = contains(isr, follower.broker);
    if (follower.is_in_isr) ++isr_size_;
  }
}

void LeaderReplica::end_proposal() {
  proposal_state_ = ProposalState::none;
  for (Follower& follower : followers_) follower.is_proposed = false;
}

void LeaderReplica::on_append(Offset log_end, int64_t now_ms) {
  // A follower starts lagging only when a record that it lacks is appended. An idle partition may not have been fetched
  // for hours, because incremental fetch sessions omit unchanged partitions (KIP-227).
  for (Follower& follower : followers_)
    if (follower.log_end >= log_end_) follower.last_caught_up_time_ms = now_ms;
  log_end_ = log_end;
}

ErrorCode LeaderReplica::on_fetch(const FollowerFetch& fetch, int64_t now_ms, const Brokers& brokers) {
  const auto follower = std::ranges::find(followers_, fetch.broker, &Follower::broker);
  if (follower == followers_.end()) return ErrorCode::unknown_leader_epoch;
  if (fetch.broker_epoch != -1) {
    const auto registration = brokers.find(fetch.broker);
    const int64_t known_epoch = std::max(follower->broker_epoch, registration ? registration->epoch : -1);
    if (fetch.broker_epoch < known_epoch) return ErrorCode::not_leader_or_follower;
  }
  // A restarted broker may be far behind. Reset its catch-up time, so that the high watermark does not wait for the
  // broker just because its previous incarnation was caught up.
  if (fetch.broker_epoch != follower->broker_epoch && !follower->is_in_isr)
    follower->last_caught_up_time_ms = follower->last_fetch_time_ms = Follower::never;

  if (fetch.offset >= log_end_) {
    follower->last_caught_up_time_ms = now_ms;
  } else if (fetch.offset >= follower->last_fetch_leader_log_end) {
    // The follower has reached what was the leader's log end offset at its previous fetch, so it counts as caught up as
    // of that fetch. Otherwise, under continuous writes, a healthy follower would never count as caught up.
    follower->last_caught_up_time_ms = std::max(follower->last_caught_up_time_ms, follower->last_fetch_time_ms);
  }
  follower->broker_epoch = fetch.broker_epoch;
  follower->log_end = fetch.offset;
  follower->log_start = fetch.log_start;
  follower->last_fetch_leader_log_end = log_end_;
  follower->leadership_confirmed_time_ms = std::exchange(follower->last_fetch_time_ms, now_ms);
  return ErrorCode::none;
}

bool LeaderReplica::is_fetch_regression(const FollowerFetch& fetch) const {
  const auto existing = std::ranges::find(followers_, fetch.broker, &Follower::broker);
  return existing != followers_.end() && std::tie(fetch.offset, fetch.log_start, fetch.broker_epoch) <
                                             std::tie(existing->log_end, existing->log_start, existing->broker_epoch);
}

bool LeaderReplica::is_isr_at_log_end() const {
  return std::ranges::all_of(
      followers_, [this](const Follower& follower) { return !follower.is_in_isr || follower.log_end >= log_end_; });
}

bool LeaderReplica::is_caught_up(const Follower& follower, int64_t now_ms) const {
  if (follower.log_end >= log_end_) return true;
  const int64_t last_active_ms = std::max(follower.last_caught_up_time_ms, follower.last_fetch_time_ms);
  return now_ms - follower.last_caught_up_time_ms <= options_.max_lag_ms && now_ms - last_active_ms <= max_fetch_gap_ms;
}

// --- high watermark ---

// Unlike in Apache Kafka, replicas that a reassignment is adding do not raise the cap, or a partition with one replica
// would reject writes for as long as it moves. The controller does count them when it maintains the ELR, so they must
// count here too unless the ELR is known to be empty.
int32_t LeaderReplica::effective_min_isr(int32_t min_insync_replicas) const {
  return std::min(min_insync_replicas,
                  may_have_elr_ ? static_cast<int32_t>(followers_.size()) + 1 : replication_factor_);
}

// The controller may or may not have accepted the in-flight proposal, so committed records must be on every member of
// both the committed ISR and the proposed ISR (the maximal ISR, KIP-497). Followers that are about to join also count;
// otherwise they might never catch up with the high watermark.
bool LeaderReplica::counts_for_high_watermark(const Follower& follower, int64_t now_ms, const Brokers& brokers) const {
  if (follower.is_in_isr) return true;
  if (follower.is_proposed) return true;
  return is_caught_up(follower, now_ms) && is_eligible(follower, brokers);
}

std::optional<Offset> LeaderReplica::high_watermark(Offset leader_end, int32_t min_insync_replicas, int64_t now_ms,
                                                    const Brokers& brokers) const {
  // KIP-966: followers removed from an ISR below min.insync.replicas remain electable through the ELR, so no more
  // records may be committed without them.
  if (is_under_min_isr(min_insync_replicas)) return std::nullopt;
  Offset lowest = leader_end;
  for (const Follower& follower : followers_)
    if (follower.log_end < lowest && counts_for_high_watermark(follower, now_ms, brokers)) lowest = follower.log_end;
  if (lowest == no_offset) return std::nullopt;
  return lowest;
}

Offset LeaderReplica::low_watermark(Offset leader_log_start, const Brokers& brokers) const {
  Offset lowest = leader_log_start;
  for (const Follower& follower : followers_) {
    // A withdrawn follower may not be able to delete. It counts only while it could be elected without another fetch.
    if (follower.log_start >= lowest || (follower.is_lost && !follower.is_in_isr && !may_have_elr_)) continue;
    const auto registration = brokers.find(follower.broker);
    if (registration && !registration->is_fenced) lowest = follower.log_start;
  }
  return lowest;
}

// --- ISR ---

std::vector<int32_t> LeaderReplica::isr() const {
  std::vector<int32_t> members{options_.broker};
  for (const Follower& follower : followers_)
    if (follower.is_in_isr) members.push_back(follower.broker);
  return members;
}

// A new leader's high watermark may be stale, so a follower must also reach the leader epoch start offset. Otherwise
// the follower could join the ISR, and later be elected, without records that the previous leader committed.
bool LeaderReplica::may_join_isr(const Follower& follower, Offset high_watermark, int64_t now_ms,
                                 const Brokers& brokers) const {
  const Offset required_offset = std::max(high_watermark, epoch_start_);
  return follower.log_end >= required_offset && is_caught_up(follower, now_ms) && is_eligible(follower, brokers);
}

std::optional<IsrProposal> LeaderReplica::propose(Offset high_watermark, int64_t now_ms, const Brokers& brokers) {
  if (proposal_state_ == ProposalState::needs_retry) {
    proposal_state_ = ProposalState::sent;
    return proposal_;
  }
  if (proposal_state_ != ProposalState::none) return std::nullopt;

  const auto belongs_in_isr = [&](const Follower& follower) {
    return follower.is_in_isr ? is_caught_up(follower, now_ms)
                              : may_join_isr(follower, high_watermark, now_ms, brokers);
  };
  const auto membership_changes = [&](const Follower& follower) {
    return belongs_in_isr(follower) != follower.is_in_isr;
  };
  if (!is_recovering_ && std::ranges::none_of(followers_, membership_changes)) return std::nullopt;

  proposal_ = {.leader_epoch = leader_epoch_, .partition_epoch = partition_epoch_, .isr = {{options_.broker, -1}}};
  for (Follower& follower : followers_) {
    follower.is_proposed = belongs_in_isr(follower);
    if (follower.is_proposed) proposal_.isr.push_back({follower.broker, follower.broker_epoch});
    if (follower.is_proposed && !follower.is_in_isr) ++proposal_.added_count;
    if (follower.is_in_isr && !follower.is_proposed) ++proposal_.removed_count;
  }
  proposal_state_ = ProposalState::sent;
  return proposal_;
}

ProposalOutcome LeaderReplica::on_proposal_result(const IsrProposal& proposal, const IsrProposalResult& response) {
  // Every partition change bumps the partition epoch, so the epoch identifies the proposal.
  if (proposal_state_ != ProposalState::sent || proposal.partition_epoch != proposal_.partition_epoch)
    return ProposalOutcome::outdated;

  switch (response.error) {
    case ErrorCode::none:
      break;
    // The only errors that prove that the proposal was not applied and never will be.
    case ErrorCode::ineligible_replica:
    case ErrorCode::operation_not_attempted:
      end_proposal();
      return ProposalOutcome::rejected;
    case ErrorCode::fenced_leader_epoch:
    case ErrorCode::invalid_update_version:
    case ErrorCode::invalid_request:
    case ErrorCode::new_leader_elected:
    case ErrorCode::unknown_topic_id:
    case ErrorCode::unknown_topic_or_partition:
      proposal_state_ = ProposalState::awaits_metadata;
      return ProposalOutcome::awaits_metadata;
    default:
      proposal_state_ = ProposalState::needs_retry;
      return ProposalOutcome::needs_retry;
  }
  if (response.leader_epoch != leader_epoch_) {
    proposal_state_ = ProposalState::awaits_metadata;
    return ProposalOutcome::awaits_metadata;
  }
  end_proposal();
  partition_epoch_ = response.partition_epoch;
  is_recovering_ = response.is_recovering;
  if (proposal.removed_count > 0) may_have_elr_ = true;  // the response does not include the ELR
  set_isr(response.isr);
  return ProposalOutcome::accepted;
}

}  // namespace moldau::replication
