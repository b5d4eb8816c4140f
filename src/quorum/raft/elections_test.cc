#include "quorum/raft/elections.h"

#include <gtest/gtest.h>

namespace moldau::raft {
namespace {

using Role = Elections::Role;
using protocol::ErrorCode;

constexpr EpochEnd empty{LeaderEpoch(0), Offset(0)};

Elections node(int32_t id, std::vector<int32_t> voters = {1, 2, 3}, bool is_blank = false,
               const std::optional<QuorumState>& state = std::nullopt) {
  Elections elections({.self = {id, {}}, .is_blank = is_blank}, state, LeaderEpoch(0));
  std::vector<ReplicaKey> keys;
  for (const int32_t voter : voters) keys.push_back({voter, {}});
  elections.set_voters(std::move(keys), 0);
  return elections;
}

Elections::VoteQuery vote_request_of(const Elections& candidate, EpochEnd log_end) {
  return {.candidate = candidate.self(),
          .epoch = candidate.ballot()->epoch,
          .log_end = log_end,
          .is_pre_vote = candidate.ballot()->is_pre_vote};
}

// Sends the candidate's vote request to one voter, and delivers the response.
void request_vote(Elections& candidate, EpochEnd log_end, Elections& voter, EpochEnd voter_log_end, int64_t now_ms) {
  const Elections::Ballot ballot = *candidate.ballot();
  candidate.on_vote_response(ballot, voter.self().id,
                             voter.vote(vote_request_of(candidate, log_end), voter_log_end, now_ms), now_ms);
}

TEST(Elections, sole_voter_becomes_leader_immediately) {
  Elections one = node(1, {1}, true);
  EXPECT_EQ(one.wake_ms(), 0);
  one.tick(0);
  EXPECT_EQ(one.role(), Role::leader);
  EXPECT_EQ(one.epoch(), LeaderEpoch(1));
  EXPECT_EQ(one.quorum_state(0).leader_id, 1);
}

TEST(Elections, majority_elects_leader_after_pre_vote) {
  Elections one = node(1);
  Elections two = node(2);
  one.tick(0);
  ASSERT_EQ(one.role(), Role::prospective);
  EXPECT_EQ(one.epoch(), LeaderEpoch(0)) << "a pre-vote does not bump the epoch";
  request_vote(one, empty, two, empty, 1);
  ASSERT_EQ(one.role(), Role::candidate);
  EXPECT_EQ(one.epoch(), LeaderEpoch(1));
  EXPECT_EQ(one.quorum_state(0).voted_id, 1);
  request_vote(one, empty, two, empty, 2);
  EXPECT_EQ(one.role(), Role::leader);
  EXPECT_EQ(two.quorum_state(0).voted_id, 1);
  EXPECT_EQ(two.epoch(), LeaderEpoch(1));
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
  EXPECT_TRUE(voter.vote({.candidate = {1, {}}, .epoch = LeaderEpoch(3), .log_end = empty}, empty, 0).is_granted);
  Elections restarted = node(3, {1, 2, 3}, false, voter.quorum_state(0));
  EXPECT_FALSE(restarted.vote({.candidate = {2, {}}, .epoch = LeaderEpoch(3), .log_end = empty}, empty, 0).is_granted);

  EXPECT_TRUE(voter.observe_epoch(LeaderEpoch(3), 1, 0));
  Elections follower = node(3, {1, 2, 3}, false, voter.quorum_state(0));
  EXPECT_EQ(follower.leader(), 1);
  EXPECT_TRUE(follower.observe_epoch(LeaderEpoch(3), 2, 0))
      << "the leader ID in quorum-state may be corrupt, so it can be overridden";
  follower.on_leader_response(true, 0);
  EXPECT_FALSE(follower.observe_epoch(LeaderEpoch(3), 1, 0)) << "an epoch has one leader";
}

TEST(Elections, restarted_leader_does_not_resume_its_epoch) {
  Elections one = node(1, {1});
  one.tick(0);
  Elections restarted = node(1, {1, 2, 3}, false, one.quorum_state(0));
  EXPECT_EQ(restarted.role(), Role::unattached);
  EXPECT_EQ(restarted.leader(), -1);
  EXPECT_FALSE(restarted.vote({.candidate = {2, {}}, .epoch = LeaderEpoch(1), .log_end = empty}, empty, 0).is_granted);
}

TEST(Elections, isolated_node_does_not_disrupt_live_leader) {
  Elections one = node(1);
  Elections two = node(2);
  Elections three = node(3);
  ASSERT_TRUE(two.observe_epoch(LeaderEpoch(5), 1, 0) && three.observe_epoch(LeaderEpoch(5), 1, 0));
  two.on_leader_response(true, 0);
  three.on_leader_response(true, 0);
  three.tick(2000);  // the fetch timeout expires
  ASSERT_EQ(three.role(), Role::prospective);
  two.on_leader_response(true, 2000);
  request_vote(three, empty, two, empty, 2001);
  EXPECT_EQ(three.role(), Role::prospective);
  EXPECT_EQ(two.leader(), 1);
  EXPECT_EQ(two.epoch(), LeaderEpoch(5));
  EXPECT_TRUE(three.observe_epoch(LeaderEpoch(5), 1, 2002)) << "the response identifies the leader";
  EXPECT_EQ(three.role(), Role::follower);
}

TEST(Elections, followers_elect_immediately_after_leader_crash) {
  Elections two = node(2);
  Elections three = node(3);
  for (Elections* follower : {&two, &three}) {
    ASSERT_TRUE(follower->observe_epoch(LeaderEpoch(5), 1, 0));
    follower->on_leader_response(true, 0);
    follower->on_leader_lost(100);
  }
  EXPECT_LE(two.wake_ms(), 150);
  two.tick(150);
  request_vote(two, empty, three, empty, 150);
  request_vote(two, empty, three, empty, 151);
  EXPECT_EQ(two.role(), Role::leader);
}

TEST(Elections, split_vote_does_not_wait_for_crashed_leader) {
  Elections two = node(2);
  Elections three = node(3);
  for (Elections* follower : {&two, &three}) {
    ASSERT_TRUE(follower->observe_epoch(LeaderEpoch(5), 1, 0));
    follower->on_leader_response(true, 0);
    follower->on_leader_lost(100);
    follower->tick(150);
  }
  const Elections::Ballot pre_vote = *three.ballot();
  const Elections::VoteResult granted = two.vote(vote_request_of(three, empty), empty, 150);
  request_vote(two, empty, three, empty, 150);
  three.on_vote_response(pre_vote, 2, granted, 150);
  request_vote(two, empty, three, empty, 151);
  request_vote(three, empty, two, empty, 151);
  for (const Elections* follower : {&two, &three}) {
    ASSERT_EQ(follower->role(), Role::candidate);
    EXPECT_LE(follower->wake_ms(), 200);
  }
}

TEST(Elections, reports_of_dead_leader_do_not_reset_election_timer) {
  Elections two = node(2);
  ASSERT_TRUE(two.observe_epoch(LeaderEpoch(5), 1, 0));
  two.on_leader_response(true, 0);
  two.on_leader_lost(100);
  const int64_t wake_ms = two.wake_ms();
  ASSERT_TRUE(two.observe_epoch(LeaderEpoch(5), 1, 110));
  EXPECT_EQ(two.role(), Role::follower);
  EXPECT_EQ(two.wake_ms(), wake_ms);
}

TEST(Elections, preferred_successor_of_resigning_leader_campaigns_first) {
  Elections two = node(2);
  Elections three = node(3);
  for (Elections* follower : {&two, &three}) {
    ASSERT_TRUE(follower->observe_epoch(LeaderEpoch(5), 1, 0));
    follower->on_leader_response(true, 0);
  }
  two.on_leader_resigned(LeaderEpoch(5), 0, 100);
  three.on_leader_resigned(LeaderEpoch(5), 1, 100);
  EXPECT_EQ(two.wake_ms(), 100);
  EXPECT_GT(three.wake_ms(), 200);
}

// --- disk replacement in a static quorum ---

constexpr EpochEnd old{LeaderEpoch(4), Offset(50)};
constexpr EpochEnd complete{LeaderEpoch(4), Offset(90)};

TEST(Elections, new_cluster_requires_unanimous_vote) {
  Elections one = node(1, {1, 2, 3}, true);
  Elections two = node(2, {1, 2, 3}, true);
  Elections three = node(3, {1, 2, 3}, true);
  one.tick(0);
  request_vote(one, empty, two, empty, 1);
  EXPECT_EQ(one.role(), Role::prospective) << "node 3 may have a log";
  request_vote(one, empty, three, empty, 1);
  request_vote(one, empty, two, empty, 2);
  request_vote(one, empty, three, empty, 2);
  ASSERT_EQ(one.role(), Role::leader);
  one.commit();
  EXPECT_FALSE(one.is_blank());
  ASSERT_TRUE(two.observe_epoch(LeaderEpoch(1), 1, 3));
  two.on_leader_response(false, 3);
  EXPECT_TRUE(two.is_blank());
  two.on_leader_response(true, 4);
  EXPECT_FALSE(two.is_blank());
}

TEST(Elections, blank_voter_cannot_elect_stale_candidate) {
  Elections stale = node(1);
  Elections replaced = node(2, {1, 2, 3}, true);
  stale.tick(0);
  request_vote(stale, old, replaced, empty, 1);
  EXPECT_EQ(stale.role(), Role::prospective);
  Elections up_to_date = node(3);
  request_vote(stale, old, up_to_date, complete, 2);
  EXPECT_EQ(stale.role(), Role::prospective);
  up_to_date.tick(5);
  request_vote(up_to_date, complete, stale, old, 5);
  request_vote(up_to_date, complete, stale, old, 6);
  EXPECT_EQ(up_to_date.role(), Role::leader);
}

TEST(Elections, blank_voter_votes_for_kafka_candidate_only_in_new_cluster) {
  Elections replaced = node(2, {1, 2, 3}, true);
  Elections::VoteQuery request{
      .candidate = {1, {}}, .epoch = LeaderEpoch(5), .log_end = complete, .knows_blank_logs = false};
  EXPECT_FALSE(replaced.vote(request, empty, 0).is_granted);
  request.log_end = empty;
  EXPECT_TRUE(replaced.vote(request, empty, 0).is_granted);
}

}  // namespace
}  // namespace moldau::raft
