#include "replicas/replication/leader_replica.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "replicas/replication/brokers_for_test.h"

namespace moldau::replication {
namespace {

using protocol::ErrorCode;
using testing::ElementsAre;
using Member = IsrProposal::Member;
using Ids = std::vector<int32_t>;

constexpr int64_t max_lag_ms = 100;

// Broker 1 is the leader in epoch 5, which starts at offset 10. All brokers have broker epoch 70.
class LeaderReplicaTest : public testing::Test {
 protected:
  LeaderReplicaTest() {
    for (const int32_t broker : {1, 2, 3, 4}) brokers_[broker] = {.epoch = 70, .is_fenced = false};
  }

  LeaderReplica make_leader(const Ids& replicas, const Ids& isr, bool is_recovering = false) {
    return {{.broker = 1, .max_lag_ms = max_lag_ms}, state(replicas, isr, 20, is_recovering), Offset(10), now_ms_};
  }
  static PartitionState state(const Ids& replicas, const Ids& isr, int32_t partition_epoch,
                              bool is_recovering = false) {
    return {.leader_epoch = LeaderEpoch(5),
            .partition_epoch = partition_epoch,
            .replicas = replicas,
            .isr = isr,
            .is_recovering = is_recovering};
  }
  static IsrProposalResult accepted(const Ids& isr, int32_t partition_epoch) {
    return {.leader_epoch = LeaderEpoch(5), .partition_epoch = partition_epoch, .isr = isr};
  }

  void fetch(LeaderReplica& leader, int32_t broker, int64_t offset, int64_t broker_epoch = 70) {
    EXPECT_EQ(leader.on_fetch({broker, broker_epoch, Offset(offset), Offset(0)}, now_ms_, brokers_), ErrorCode::none);
  }
  // Returns -1 if the high watermark cannot advance.
  int64_t high_watermark(const LeaderReplica& leader, int64_t leader_end, int32_t min_insync_replicas = 1) {
    return leader.high_watermark(Offset(leader_end), min_insync_replicas, now_ms_, brokers_)
        .value_or(no_offset)
        .value();
  }
  std::optional<IsrProposal> propose(LeaderReplica& leader, int64_t high_watermark) {
    return leader.propose(Offset(high_watermark), now_ms_, brokers_);
  }
  // The broker IDs in the proposed ISR; empty if there is no proposal.
  Ids proposed_isr(LeaderReplica& leader, int64_t high_watermark) {
    Ids ids;
    if (const auto proposal = propose(leader, high_watermark))
      for (const Member& member : proposal->isr) ids.push_back(member.broker);
    return ids;
  }

  KnownBrokers brokers_;
  int64_t now_ms_ = 1'000'000;
};

TEST_F(LeaderReplicaTest, sole_replica_commits_up_to_given_end_offset) {
  auto leader = make_leader({1}, {1});
  leader.on_append(Offset(15), now_ms_);
  EXPECT_EQ(high_watermark(leader, 12, 2), 12);
  EXPECT_EQ(propose(leader, 12), std::nullopt);
}

TEST_F(LeaderReplicaTest, high_watermark_is_minimum_isr_log_end_offset) {
  auto leader = make_leader({1, 2, 3}, {1, 2, 3});
  leader.on_append(Offset(20), now_ms_);
  fetch(leader, 2, 18);
  EXPECT_EQ(high_watermark(leader, 20), -1) << "broker 3 has not fetched in this epoch";
  fetch(leader, 3, 15);
  EXPECT_EQ(high_watermark(leader, 20), 15);
  EXPECT_EQ(high_watermark(leader, 14), 14);
}

TEST_F(LeaderReplicaTest, high_watermark_does_not_advance_under_min_isr) {
  auto leader = make_leader({1, 2, 3}, {1, 2});
  fetch(leader, 2, 10);
  EXPECT_EQ(high_watermark(leader, 10, 2), 10);
  EXPECT_EQ(high_watermark(leader, 10, 3), -1);
  EXPECT_TRUE(leader.is_under_min_isr(3));
  auto two_replica_leader = make_leader({1, 2}, {1, 2});
  EXPECT_FALSE(two_replica_leader.is_under_min_isr(3)) << "there are only two replicas";
}

TEST_F(LeaderReplicaTest, shrinks_isr_after_max_lag) {
  auto leader = make_leader({1, 2, 3}, {1, 2, 3});
  fetch(leader, 2, 10);
  fetch(leader, 3, 10);
  now_ms_ += 10 * max_lag_ms;
  EXPECT_EQ(propose(leader, 10), std::nullopt) << "both followers are caught up";
  leader.on_append(Offset(12), now_ms_);
  EXPECT_EQ(propose(leader, 10), std::nullopt) << "lag is measured from the first missing record";
  now_ms_ += max_lag_ms;
  fetch(leader, 2, 12);
  EXPECT_EQ(propose(leader, 10), std::nullopt);
  ++now_ms_;
  const auto proposal = propose(leader, 10);
  ASSERT_TRUE(proposal);
  EXPECT_THAT(proposal->isr, ElementsAre(Member{1, -1}, Member{2, 70}));
  EXPECT_EQ(proposal->removed_count, 1);
  EXPECT_EQ(proposal->partition_epoch, 20);

  EXPECT_EQ(high_watermark(leader, 12), 10)
      << "broker 3 holds back the high watermark until the controller has removed it";
  EXPECT_EQ(leader.on_proposal_result(*proposal, accepted({1, 2}, 21)), ProposalOutcome::accepted);
  EXPECT_EQ(high_watermark(leader, 12), 12);
  EXPECT_THAT(leader.isr(), ElementsAre(1, 2));
  EXPECT_TRUE(leader.is_under_replicated());
}

TEST_F(LeaderReplicaTest, shrinks_isr_early_if_lagging_follower_stops_fetching) {
  constexpr int64_t max_fetch_gap_ms = 9000;
  LeaderReplica leader({.broker = 1}, state({1, 2, 3}, {1, 2, 3}, 20), Offset(10), now_ms_);
  fetch(leader, 2, 10);
  fetch(leader, 3, 10);
  now_ms_ += 10 * max_fetch_gap_ms;
  leader.on_append(Offset(12), now_ms_);
  now_ms_ += max_fetch_gap_ms;
  EXPECT_EQ(propose(leader, 10), std::nullopt);
  fetch(leader, 2, 11);
  ++now_ms_;
  const auto proposal = propose(leader, 10);
  ASSERT_TRUE(proposal);
  EXPECT_THAT(proposal->isr, ElementsAre(Member{1, -1}, Member{2, 70})) << "broker 2 also lags, but is still fetching";
}

TEST_F(LeaderReplicaTest, follower_that_is_always_one_fetch_behind_stays_in_isr) {
  auto leader = make_leader({1, 2}, {1, 2});
  for (int64_t end = 11; end < 30; ++end) {
    leader.on_append(Offset(end), now_ms_);
    fetch(leader, 2, end - 1);
    now_ms_ += max_lag_ms / 2;
    EXPECT_EQ(propose(leader, 10), std::nullopt);
  }
}

TEST_F(LeaderReplicaTest, expands_isr_once_follower_reaches_high_watermark_and_epoch_start) {
  auto leader = make_leader({1, 2}, {1, 2});
  fetch(leader, 2, 9);
  leader.update(state({1, 2}, {1}, 21), now_ms_);
  EXPECT_EQ(propose(leader, 5), std::nullopt) << "the true high watermark may be 10, although this leader's is 5";
  leader.on_append(Offset(12), now_ms_);
  fetch(leader, 2, 10);
  EXPECT_EQ(propose(leader, 11), std::nullopt);
  fetch(leader, 2, 12);
  const auto proposal = propose(leader, 11);
  ASSERT_TRUE(proposal);
  EXPECT_THAT(proposal->isr, ElementsAre(Member{1, -1}, Member{2, 70}));
  EXPECT_EQ(proposal->added_count, 1);
  EXPECT_EQ(propose(leader, 11), std::nullopt) << "only one proposal may be in flight";
}

TEST_F(LeaderReplicaTest, expands_isr_only_with_eligible_brokers) {
  auto leader = make_leader({1, 2}, {1});
  fetch(leader, 2, 10);
  for (const BrokerRegistration& ineligible :
       {BrokerRegistration{.epoch = 70, .is_fenced = true},
        BrokerRegistration{.epoch = 70, .is_fenced = false, .is_shutting_down = true},
        BrokerRegistration{.epoch = 71, .is_fenced = false}}) {
    brokers_[2] = ineligible;
    EXPECT_EQ(propose(leader, 10), std::nullopt);
  }
  brokers_[2] = {.epoch = 70, .is_fenced = false};
  EXPECT_THAT(proposed_isr(leader, 10), ElementsAre(1, 2));
}

TEST_F(LeaderReplicaTest, restarted_follower_does_not_inherit_previous_progress) {
  auto leader = make_leader({1, 2, 3}, {1, 3});
  fetch(leader, 2, 10);
  fetch(leader, 3, 10);
  brokers_[2].epoch = 80;
  EXPECT_EQ(propose(leader, 10), std::nullopt);
  EXPECT_EQ(leader.on_fetch({2, 70, Offset(10), Offset(0)}, now_ms_, brokers_), ErrorCode::not_leader_or_follower);
  leader.on_append(Offset(12), now_ms_);
  fetch(leader, 3, 12);
  fetch(leader, 2, 4, 80);
  EXPECT_EQ(high_watermark(leader, 12), 12) << "the high watermark does not wait for the restarted broker";
  fetch(leader, 2, 12, 80);
  EXPECT_THAT(propose(leader, 12)->isr, ElementsAre(Member{1, -1}, Member{2, 80}, Member{3, 70}));
}

TEST_F(LeaderReplicaTest, rejects_fetch_from_non_replica) {
  auto leader = make_leader({1, 2}, {1});
  EXPECT_EQ(leader.on_fetch({4, 70, Offset(10), Offset(0)}, now_ms_, brokers_), ErrorCode::unknown_leader_epoch);
}

TEST_F(LeaderReplicaTest, omits_broker_epoch_for_members_that_have_not_fetched) {
  auto leader = make_leader({1, 2, 3}, {1, 2});
  fetch(leader, 3, 10);
  EXPECT_THAT(propose(leader, 10)->isr, ElementsAre(Member{1, -1}, Member{2, -1}, Member{3, 70}));
}

TEST_F(LeaderReplicaTest, high_watermark_waits_for_followers_about_to_join_isr) {
  auto leader = make_leader({1, 2}, {1});
  fetch(leader, 2, 10);
  leader.on_append(Offset(12), now_ms_);
  EXPECT_EQ(high_watermark(leader, 12), 10);
  brokers_[2].is_fenced = true;
  EXPECT_EQ(high_watermark(leader, 12), 12);
  brokers_[2].is_fenced = false;
  now_ms_ += max_lag_ms + 1;
  EXPECT_EQ(high_watermark(leader, 12), 12);
}

// The leader has proposed adding broker 2, which then stops fetching.
class ProposalTest : public LeaderReplicaTest {
 protected:
  ProposalTest() : leader_(make_leader({1, 2}, {1})) { start(); }

  void start() {
    leader_ = make_leader({1, 2}, {1});
    fetch(leader_, 2, 10);
    proposal_ = propose(leader_, 10).value();
    leader_.on_append(Offset(12), now_ms_);
    now_ms_ += max_lag_ms + 1;
  }
  ProposalOutcome respond(ErrorCode error) { return leader_.on_proposal_result(proposal_, {.error = error}); }
  bool waits_for_broker_2() { return high_watermark(leader_, 12) == 10; }

  LeaderReplica leader_;
  IsrProposal proposal_;
};

TEST_F(ProposalTest, proposed_members_hold_back_high_watermark_until_rejection) {
  EXPECT_TRUE(waits_for_broker_2());
  EXPECT_EQ(respond(ErrorCode::ineligible_replica), ProposalOutcome::rejected);
  EXPECT_FALSE(waits_for_broker_2());
}

TEST_F(ProposalTest, is_retried_while_outcome_is_unknown) {
  for (const ErrorCode error : {ErrorCode::request_timed_out, ErrorCode::not_controller, ErrorCode::stale_broker_epoch,
                                ErrorCode::unknown_server_error}) {
    EXPECT_EQ(respond(error), ProposalOutcome::needs_retry);
    EXPECT_TRUE(waits_for_broker_2());
    EXPECT_EQ(propose(leader_, 10), proposal_);
  }
}

TEST_F(ProposalTest, waits_for_metadata_if_the_partition_has_changed) {
  for (const ErrorCode error :
       {ErrorCode::fenced_leader_epoch, ErrorCode::invalid_update_version, ErrorCode::invalid_request,
        ErrorCode::new_leader_elected, ErrorCode::unknown_topic_id}) {
    start();
    EXPECT_EQ(respond(error), ProposalOutcome::awaits_metadata);
    EXPECT_EQ(propose(leader_, 10), std::nullopt);
    EXPECT_TRUE(waits_for_broker_2());
    leader_.update(state({1, 2}, {1}, 21), now_ms_);
    EXPECT_FALSE(waits_for_broker_2());
  }
}

TEST_F(ProposalTest, is_resolved_by_next_partition_epoch) {
  leader_.update(state({1, 2}, {1}, 19), now_ms_);
  leader_.update(state({1, 2}, {1}, 20), now_ms_);
  EXPECT_TRUE(waits_for_broker_2()) << "metadata for an earlier change must not resolve the proposal";
  leader_.update(state({1, 2}, {1}, 21), now_ms_);
  EXPECT_FALSE(waits_for_broker_2());
  EXPECT_EQ(leader_.on_proposal_result(proposal_, accepted({1, 2}, 21)), ProposalOutcome::outdated);
}

TEST_F(LeaderReplicaTest, first_proposal_completes_leader_recovery) {
  auto leader = make_leader({1, 2}, {1}, true);
  const auto proposal = propose(leader, 10);
  ASSERT_TRUE(proposal);
  EXPECT_THAT(proposal->isr, ElementsAre(Member{1, -1}));
  EXPECT_EQ(leader.on_proposal_result(*proposal, accepted({1}, 21)), ProposalOutcome::accepted);
  EXPECT_EQ(propose(leader, 10), std::nullopt);
}

TEST_F(LeaderReplicaTest, keeps_follower_state_across_reassignment) {
  auto leader = make_leader({1, 2}, {1, 2});
  fetch(leader, 2, 10);
  const Ids replicas{1, 2, 3};
  const Ids adding{3};
  const Ids isr{1, 2};
  leader.update({LeaderEpoch(5), 21, replicas, adding, isr, false}, now_ms_);
  EXPECT_EQ(high_watermark(leader, 10), 10);
  EXPECT_FALSE(leader.is_under_replicated()) << "broker 3 is still being added";
  EXPECT_EQ(leader.followers().size(), 2U);
}

TEST_F(LeaderReplicaTest, adding_replicas_raise_min_isr_only_if_there_may_be_an_elr) {
  auto leader = make_leader({1}, {1});
  const Ids replicas{1, 2, 3};
  const Ids adding{2, 3};
  const auto update = [&](int32_t partition_epoch, const Ids& isr, bool has_elr) {
    leader.update({LeaderEpoch(5), partition_epoch, replicas, adding, isr, false, {}, has_elr}, now_ms_);
  };
  update(21, {1}, false);
  EXPECT_EQ(high_watermark(leader, 10, 2), 10);
  update(22, {1, 2}, false);
  now_ms_ += 10 * max_lag_ms;
  ASSERT_EQ(leader.on_proposal_result(propose(leader, 10).value(), accepted({1}, 23)), ProposalOutcome::accepted);
  EXPECT_EQ(high_watermark(leader, 10, 2), -1) << "broker 2 may have joined the ELR";
  update(23, {1}, true);
  EXPECT_EQ(high_watermark(leader, 10, 2), -1);
  update(24, {1}, false);
  EXPECT_EQ(high_watermark(leader, 10, 2), 10);
}

TEST_F(LeaderReplicaTest, low_watermark_includes_a_withdrawn_follower_that_may_be_elected) {
  const Ids replicas{1, 2}, isr{1}, lost{2};
  for (const bool is_eligible : {false, true}) {
    PartitionState withdrawn = state(replicas, isr, 20);
    withdrawn.lost_replicas = lost;
    withdrawn.has_eligible_leader_replicas = is_eligible;
    LeaderReplica leader({.broker = 1}, withdrawn, Offset(10), now_ms_);
    fetch(leader, 2, 10);
    EXPECT_EQ(leader.low_watermark(Offset(6), brokers_), Offset(is_eligible ? 0 : 6));
  }
}

TEST_F(LeaderReplicaTest, finds_the_low_watermark_among_live_replicas) {
  auto leader = make_leader({1, 2, 3}, {1, 2, 3});
  EXPECT_EQ(leader.on_fetch({2, 70, Offset(10), Offset(4)}, now_ms_, brokers_), ErrorCode::none);
  EXPECT_EQ(leader.low_watermark(Offset(6), brokers_), no_offset);
  brokers_[3].is_fenced = true;
  EXPECT_EQ(leader.low_watermark(Offset(6), brokers_), Offset(4));
}

TEST_F(LeaderReplicaTest, withdrawn_replica_does_not_join_isr_even_if_caught_up) {
  const Ids replicas{1, 2}, isr{1}, lost{2};
  PartitionState withdrawn = state(replicas, isr, 21);
  withdrawn.lost_replicas = lost;
  LeaderReplica leader = make_leader(replicas, isr);
  leader.update(withdrawn, now_ms_);
  fetch(leader, 2, 10);
  EXPECT_FALSE(leader.propose(Offset(10), now_ms_, brokers_));
  leader.update(state(replicas, isr, 22), now_ms_);
  EXPECT_TRUE(leader.propose(Offset(10), now_ms_, brokers_));
}

}  // namespace
}  // namespace moldau::replication
