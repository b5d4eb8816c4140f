#include "quorum/raft/elections.h"

#include <gtest/gtest.h>

namespace moldau::raft {
namespace {

using Role = Elections::Role;
using protocol::ErrorCode;

constexpr EpochEnd empty_log{LeaderEpoch(0), Offset(0)};

Elections node(int32_t id, std::vector<int32_t> voters = {1, 2, 3}, bool is_blank = false,
               const std::optional<QuorumState>& state = std::nullopt) {
  Elections elections({.self = {id, {}}, .is_blank = is_blank}, state, LeaderEpoch(0));
  std::vector<ReplicaKey> keys;
  for (const int32_t voter : voters) keys.push_back({voter, {}});
  elections.set_voters(std::move(keys), 0);
  return elections;
}

Elections::VoteRequestInfo vote_request_of(const Elections& candidate, EpochEnd log_end) {
  return {.candidate = candidate.self(),
          .epoch = candidate.vote_round()->epoch,
          .log_end = log_end,
          .is_pre_vote = candidate.vote_round()->is_pre_vote};
}

// Sends the candidate's vote request to one voter, and delivers the response.
void request_vote(Elections& candidate, EpochEnd log_end, Elections& voter, EpochEnd voter_log_end, int64_t now_ms) {
  const Elections::VoteRound vote_round = *candidate.vote_round();
  candidate.on_vote_response(vote_round, voter.self().id,
                             voter.vote(vote_request_of(candidate, log_end), voter_log_end, now_ms), now_ms);
}

TEST(Elections, sole_voter_becomes_leader_immediately) {
  Elections node1 = node(1, {1}, true);
  EXPECT_EQ(node1.next_tick_ms(), 0);
  node1.tick(0);
  EXPECT_EQ(node1.role(), Role::leader);
  EXPECT_EQ(node1.epoch(), LeaderEpoch(1));
  EXPECT_EQ(node1.quorum_state(0).leader_id, 1);
}

TEST(Elections, majority_elects_leader_after_pre_vote) {
  Elections node1 = node(1);
  Elections node2 = node(2);
  node1.tick(0);
  ASSERT_EQ(node1.role(), Role::prospective);
  EXPECT_EQ(node1.epoch(), LeaderEpoch(0)) << "a pre-vote does not bump the epoch";
  request_vote(node1, empty_log, node2, empty_log, 1);
  ASSERT_EQ(node1.role(), Role::candidate);
  EXPECT_EQ(node1.epoch(), LeaderEpoch(1));
  EXPECT_EQ(node1.quorum_state(0).voted_id, 1);
  request_vote(node1, empty_log, node2, empty_log, 2);
  EXPECT_EQ(node1.role(), Role::leader);
  EXPECT_EQ(node2.quorum_state(0).voted_id, 1);
  EXPECT_EQ(node2.epoch(), LeaderEpoch(1));
}

TEST(Elections, rejects_stale_log_and_second_vote_in_same_epoch) {
  Elections voter = node(3);
  const EpochEnd local_end{LeaderEpoch(2), Offset(10)};
  const auto vote = [&](int32_t id, int32_t epoch, EpochEnd end) {
    return voter.vote({.candidate = {id, {}}, .epoch = LeaderEpoch(epoch), .log_end = end}, local_end, 0).is_granted;
  };
  EXPECT_FALSE(vote(1, 3, {LeaderEpoch(2), Offset(9)}));
  EXPECT_FALSE(vote(1, 3, {LeaderEpoch(1), Offset(99)}));
  EXPECT_TRUE(vote(2, 3, local_end));
  EXPECT_TRUE(vote(2, 3, local_end)) << "retry after a lost response";
  EXPECT_FALSE(vote(1, 3, local_end));
  EXPECT_TRUE(vote(1, 4, {LeaderEpoch(3), Offset(5)}));
  EXPECT_EQ(voter.vote({.candidate = {2, {}}, .epoch = LeaderEpoch(3), .log_end = local_end}, local_end, 0).error,
            ErrorCode::fenced_leader_epoch);
}

TEST(Elections, a_vote_survives_a_restart) {
  Elections voter = node(3);
  EXPECT_TRUE(
      voter.vote({.candidate = {1, {}}, .epoch = LeaderEpoch(3), .log_end = empty_log}, empty_log, 0).is_granted);
  Elections restarted = node(3, {1, 2, 3}, false, voter.quorum_state(0));
  EXPECT_FALSE(
      restarted.vote({.candidate = {2, {}}, .epoch = LeaderEpoch(3), .log_end = empty_log}, empty_log, 0).is_granted);

  EXPECT_TRUE(voter.observe_epoch(LeaderEpoch(3), 1, 0));
  Elections follower = node(3, {1, 2, 3}, false, voter.quorum_state(0));
  EXPECT_EQ(follower.leader(), 1);
  EXPECT_TRUE(follower.observe_epoch(LeaderEpoch(3), 2, 0))
      << "the leader ID in quorum-state may be corrupt, so it can be overridden";
  follower.on_leader_response(true, 0);
  EXPECT_FALSE(follower.observe_epoch(LeaderEpoch(3), 1, 0)) << "an epoch has one leader";
}

TEST(Elections, restarted_leader_does_not_resume_its_epoch) {
  Elections node1 = node(1, {1});
  node1.tick(0);
  Elections restarted = node(1, {1, 2, 3}, false, node1.quorum_state(0));
  EXPECT_EQ(restarted.role(), Role::unattached);
  EXPECT_EQ(restarted.leader(), -1);
  EXPECT_FALSE(
      restarted.vote({.candidate = {2, {}}, .epoch = LeaderEpoch(1), .log_end = empty_log}, empty_log, 0).is_granted);
}

TEST(Elections, isolated_node_does_not_disrupt_live_leader) {
  Elections node1 = node(1);
  Elections node2 = node(2);
  Elections node3 = node(3);
  ASSERT_TRUE(node2.observe_epoch(LeaderEpoch(5), 1, 0) && node3.observe_epoch(LeaderEpoch(5), 1, 0));
  node2.on_leader_response(true, 0);
  node3.on_leader_response(true, 0);
  node3.tick(2000);  // the fetch timeout expires
  ASSERT_EQ(node3.role(), Role::prospective);
  node2.on_leader_response(true, 2000);
  request_vote(node3, empty_log, node2, empty_log, 2001);
  EXPECT_EQ(node3.role(), Role::prospective);
  EXPECT_EQ(node2.leader(), 1);
  EXPECT_EQ(node2.epoch(), LeaderEpoch(5));
  EXPECT_TRUE(node3.observe_epoch(LeaderEpoch(5), 1, 2002)) << "the response identifies the leader";
  EXPECT_EQ(node3.role(), Role::follower);
}

TEST(Elections, followers_elect_immediately_after_leader_crash) {
  Elections node2 = node(2);
  Elections node3 = node(3);
  for (Elections* follower : {&node2, &node3}) {
    ASSERT_TRUE(follower->observe_epoch(LeaderEpoch(5), 1, 0));
    follower->on_leader_response(true, 0);
    follower->on_leader_lost(100);
  }
  EXPECT_LE(node2.next_tick_ms(), 150);
  node2.tick(150);
  request_vote(node2, empty_log, node3, empty_log, 150);
  request_vote(node2, empty_log, node3, empty_log, 151);
  EXPECT_EQ(node2.role(), Role::leader);
}

TEST(Elections, split_vote_does_not_wait_for_crashed_leader) {
  Elections node2 = node(2);
  Elections node3 = node(3);
  for (Elections* follower : {&node2, &node3}) {
    ASSERT_TRUE(follower->observe_epoch(LeaderEpoch(5), 1, 0));
    follower->on_leader_response(true, 0);
    follower->on_leader_lost(100);
    follower->tick(150);
  }
  const Elections::VoteRound pre_vote = *node3.vote_round();
  const Elections::VoteResult granted = node2.vote(vote_request_of(node3, empty_log), empty_log, 150);
  request_vote(node2, empty_log, node3, empty_log, 150);
  node3.on_vote_response(pre_vote, 2, granted, 150);
  request_vote(node2, empty_log, node3, empty_log, 151);
  request_vote(node3, empty_log, node2, empty_log, 151);
  for (const Elections* follower : {&node2, &node3}) {
    ASSERT_EQ(follower->role(), Role::candidate);
    EXPECT_LE(follower->next_tick_ms(), 200);
  }
}

TEST(Elections, reports_of_dead_leader_do_not_reset_election_timer) {
  Elections node2 = node(2);
  ASSERT_TRUE(node2.observe_epoch(LeaderEpoch(5), 1, 0));
  node2.on_leader_response(true, 0);
  node2.on_leader_lost(100);
  const int64_t next_tick_ms = node2.next_tick_ms();
  ASSERT_TRUE(node2.observe_epoch(LeaderEpoch(5), 1, 110));
  EXPECT_EQ(node2.role(), Role::follower);
  EXPECT_EQ(node2.next_tick_ms(), next_tick_ms);
}

TEST(Elections, preferred_successor_of_resigning_leader_campaigns_first) {
  Elections node2 = node(2);
  Elections node3 = node(3);
  for (Elections* follower : {&node2, &node3}) {
    ASSERT_TRUE(follower->observe_epoch(LeaderEpoch(5), 1, 0));
    follower->on_leader_response(true, 0);
  }
  node2.on_leader_resigned(LeaderEpoch(5), 0, 100);
  node3.on_leader_resigned(LeaderEpoch(5), 1, 100);
  EXPECT_EQ(node2.next_tick_ms(), 100);
  EXPECT_GT(node3.next_tick_ms(), 200);
}

// --- disk replacement in a static quorum ---

constexpr EpochEnd stale_log{LeaderEpoch(4), Offset(50)};
constexpr EpochEnd complete_log{LeaderEpoch(4), Offset(90)};

TEST(Elections, new_cluster_requires_unanimous_vote) {
  Elections node1 = node(1, {1, 2, 3}, true);
  Elections node2 = node(2, {1, 2, 3}, true);
  Elections node3 = node(3, {1, 2, 3}, true);
  node1.tick(0);
  request_vote(node1, empty_log, node2, empty_log, 1);
  EXPECT_EQ(node1.role(), Role::prospective) << "node 3 may have a log";
  request_vote(node1, empty_log, node3, empty_log, 1);
  request_vote(node1, empty_log, node2, empty_log, 2);
  request_vote(node1, empty_log, node3, empty_log, 2);
  ASSERT_EQ(node1.role(), Role::leader);
  node1.on_commit();
  EXPECT_FALSE(node1.is_blank());
  ASSERT_TRUE(node2.observe_epoch(LeaderEpoch(1), 1, 3));
  node2.on_leader_response(false, 3);
  EXPECT_TRUE(node2.is_blank());
  node2.on_leader_response(true, 4);
  EXPECT_FALSE(node2.is_blank());
}

TEST(Elections, blank_voter_cannot_elect_stale_candidate) {
  Elections stale = node(1);
  Elections replaced = node(2, {1, 2, 3}, true);
  stale.tick(0);
  request_vote(stale, stale_log, replaced, empty_log, 1);
  EXPECT_EQ(stale.role(), Role::prospective);
  Elections up_to_date = node(3);
  request_vote(stale, stale_log, up_to_date, complete_log, 2);
  EXPECT_EQ(stale.role(), Role::prospective);
  up_to_date.tick(5);
  request_vote(up_to_date, complete_log, stale, stale_log, 5);
  request_vote(up_to_date, complete_log, stale, stale_log, 6);
  EXPECT_EQ(up_to_date.role(), Role::leader);
}

TEST(Elections, blank_voter_votes_for_kafka_candidate_only_in_new_cluster) {
  Elections replaced = node(2, {1, 2, 3}, true);
  Elections::VoteRequestInfo request{
      .candidate = {1, {}}, .epoch = LeaderEpoch(5), .log_end = complete_log, .knows_blank_logs = false};
  EXPECT_FALSE(replaced.vote(request, empty_log, 0).is_granted);
  request.log_end = empty_log;
  EXPECT_TRUE(replaced.vote(request, empty_log, 0).is_granted);
}

}  // namespace
}  // namespace moldau::raft
