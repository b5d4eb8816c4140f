#include "quorum/raft/followers.h"

#include <gtest/gtest.h>

namespace moldau::raft {
namespace {

constexpr Uuid directory{1, 2};

TEST(Followers, tracks_last_caught_up_timestamp) {
  Followers followers;
  followers.on_fetch({7, directory}, Offset(0), Offset(10), 1, 1000);
  auto state = followers.describe_observers({}, 1000).at(0);
  EXPECT_EQ(state.replica_id, 7);
  EXPECT_EQ(state.replica_directory_id, directory);
  EXPECT_EQ(state.log_end_offset, 0);
  EXPECT_EQ(state.last_fetch_timestamp, 1000);
  EXPECT_EQ(state.last_caught_up_timestamp, -1);

  followers.on_fetch({7, directory}, Offset(10), Offset(12), 2, 2000);
  state = followers.describe_observers({}, 2000).at(0);
  EXPECT_EQ(state.log_end_offset, 10);
  EXPECT_EQ(state.last_caught_up_timestamp, 1000)
      << "the observer has reached the leader's log end offset as of its previous fetch";
  followers.on_fetch({7, directory}, Offset(12), Offset(12), 3, 3000);
  EXPECT_EQ(followers.describe_observers({}, 3000).at(0).last_caught_up_timestamp, 3000);
}

TEST(Followers, observers_expire_after_five_minutes_without_fetch) {
  Followers followers;
  followers.on_fetch({7, {1, 2}}, Offset(0), Offset(10), 0, 0);
  followers.on_fetch({8, {1, 3}}, Offset(0), Offset(10), 1, 1);
  EXPECT_EQ(followers.describe_observers({}, 299'999).size(), 2U);
  EXPECT_EQ(followers.describe_observers({}, 300'000).at(0).replica_id, 8);
  EXPECT_TRUE(followers.describe_observers({}, 300'001).empty());
}

TEST(Followers, majority_end_offset_counts_only_voters) {
  const ReplicaKey self{1, {}};
  const std::vector<ReplicaKey> three_voters{self, {2, {}}, {3, {}}};
  Followers followers;
  EXPECT_EQ(followers.majority_end_offset({self}, self, Offset(9)), Offset(9));
  EXPECT_EQ(followers.majority_end_offset(three_voters, self, Offset(9)), Offset(0));
  followers.on_fetch({4, {}}, Offset(9), Offset(9), 10, 0);
  EXPECT_EQ(followers.majority_end_offset(three_voters, self, Offset(9)), Offset(0)) << "an observer does not count";
  followers.on_fetch({2, {}}, Offset(5), Offset(9), 10, 0);
  EXPECT_EQ(followers.majority_end_offset(three_voters, self, Offset(9)), Offset(5));
  followers.on_fetch({3, {}}, Offset(7), Offset(9), 20, 0);
  EXPECT_EQ(followers.majority_end_offset(three_voters, self, Offset(9)), Offset(7));
  EXPECT_EQ(followers.majority_end_offset({{2, {}}, {3, {}}}, self, Offset(9)), Offset(5))
      << "a leader that was removed from the voter set does not count";
  EXPECT_EQ(followers.majority_contact_ms(three_voters, self, 30), 20);
}

TEST(Followers, new_directory_id_is_a_different_replica) {
  const ReplicaKey self{1, {1, 1}};
  const std::vector<ReplicaKey> voters{self, {2, {1, 2}}, {3, {1, 3}}};
  Followers followers;
  followers.on_fetch({2, {1, 2}}, Offset(5), Offset(9), 10, 0);
  EXPECT_EQ(followers.majority_end_offset(voters, self, Offset(9)), Offset(5));
  followers.on_fetch({2, {7, 7}}, Offset(9), Offset(9), 10, 0);
  EXPECT_EQ(followers.majority_end_offset(voters, self, Offset(9)), Offset(0));
  EXPECT_EQ(followers.describe(voters[1]).log_end_offset, -1);
  EXPECT_EQ(followers.describe_observers(voters, 0).at(0).replica_directory_id, (Uuid{7, 7}));
}

}  // namespace
}  // namespace moldau::raft
