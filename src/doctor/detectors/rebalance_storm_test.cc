#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "doctor/cluster_snapshot_for_test.h"
#include "doctor/rebalances.h"

namespace moldau::doctor {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;
using enum RebalanceCause;

constexpr int64_t interval_ms = 30'000;

struct RebalanceTest : ::testing::Test {
  RebalanceTest() { group.description.id = "billing"; }

  // Adds a generation with these member ids after a delay. The first letter of a member id is its client id.
  void rebalance(const std::vector<std::string>& ids, int64_t after_ms = 5'000) {
    now_ms += after_ms;
    Generation generation{.number = static_cast<int32_t>(group.generations.size()), .time_ms = now_ms};
    for (const std::string& id : ids) generation.members.push_back({id, id.substr(0, 1), "/10.0.0.1", interval_ms});
    group.generations.push_back(std::move(generation));
  }
  [[nodiscard]] std::vector<RebalanceCause> causes() const {
    std::vector<RebalanceCause> all;
    for (const Rebalance& entry : rebalances_of(group)) all.push_back(entry.cause);
    return all;
  }

  SnapshotForTest snapshot;
  GroupSnapshot& group = snapshot.groups["billing"];
  int64_t now_ms = test_now_ms - 5 * minute_ms;
};

TEST(ClientId, is_stable_across_kafka_streams_restarts) {
  EXPECT_EQ(stable_client_id("bills-3f2504e0-4f89-41d3-9a0c-0305e82c3301-StreamThread-1-consumer"),
            "bills-*-StreamThread-1-consumer");
  EXPECT_EQ(stable_client_id("billing-1"), "billing-1");
}

TEST_F(RebalanceTest, classifies_joins_leaves_and_rejoins) {
  rebalance({"a1"});
  rebalance({"a1", "b1"});
  rebalance({"a1"});
  rebalance({"a1", "c1"});
  rebalance({"a1", "c2"});  // replaced within one rebalance
  rebalance({"a1", "c2"});
  EXPECT_THAT(causes(), ElementsAre(joined, left, joined, rejoined, unchanged));
  rebalance({"a1", "c2", "b2"});
  EXPECT_THAT(causes(), ElementsAre(joined, rejoined, joined, rejoined, unchanged, rejoined));
}

TEST_F(RebalanceTest, detects_poll_timeouts) {
  rebalance({"a1", "b1"});
  rebalance({"a1"}, interval_ms + 100);
  rebalance({"a1", "b2"});
  EXPECT_THAT(causes(), ElementsAre(poll_timeout, poll_timeout));
}

TEST_F(RebalanceTest, reports_storm_and_suggests_config) {
  for (int i = 0; i < 4; ++i) {
    rebalance({"a1", "b" + std::to_string(i)});
    rebalance({"a1"}, interval_ms + 100);
  }
  snapshot.now_ms = now_ms;
  const Findings found = find_rebalance_storms(snapshot);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_THAT(found[0].summary, HasSubstr("rebalanced 7 times"));
  EXPECT_THAT(found[0].evidence[0], HasSubstr("7 times: a member exceeded max.poll.interval.ms: b at /10.0.0.1"));
  EXPECT_THAT(found[0].remedies[0], HasSubstr("max.poll.interval.ms (now 30.0 s)"));
  snapshot.now_ms = now_ms + 8 * minute_ms;
  EXPECT_THAT(find_rebalance_storms(snapshot), IsEmpty()) << "the storm has ended";
}

TEST_F(RebalanceTest, ignores_rolling_restart) {
  std::vector<std::string> members{"w1", "w2", "w3", "w4", "w5", "w6", "w7", "w8"};
  rebalance(members);
  for (std::string& member : members) {
    std::vector<std::string> others = members;
    std::erase(others, member);
    rebalance(others);
    member += "-new";
    rebalance(members);
  }
  snapshot.now_ms = now_ms;
  EXPECT_THAT(find_rebalance_storms(snapshot), IsEmpty());
}

TEST_F(RebalanceTest, ignores_group_scaling_up) {
  std::vector<std::string> members;
  for (const char* member : {"a1", "b1", "c1", "d1", "e1", "f1", "g1", "h1", "i1"}) {
    members.emplace_back(member);
    rebalance(members);
  }
  snapshot.now_ms = now_ms;
  EXPECT_THAT(find_rebalance_storms(snapshot), IsEmpty());
}

TEST_F(RebalanceTest, the_balancers_lock_is_not_a_storm) {
  for (int i = 0; i < 10; ++i) rebalance({"a" + std::to_string(i)}, 29'000);
  snapshot.groups["moldau-balancer"] = group;
  const Findings found = find_rebalance_storms(snapshot);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_THAT(found[0].summary, HasSubstr("billing"));
}

}  // namespace
}  // namespace moldau::doctor
