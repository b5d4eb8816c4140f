// A standalone controller grows into a quorum of three that tolerates the loss of any node, and shrinks again
// (KIP-853).
#include <gmock/gmock.h>

#include "client/admin/nodes.h"
#include "client/admin/topics.h"
#include "client/admin/voters.h"
#include "server/cluster_for_test.h"

namespace moldau::server {
namespace {

using client::Cluster;
using runtime::task;
using ::testing::HasSubstr;

TestCluster dynamic_quorum_cluster(const std::string& properties = "", uint64_t seed = 1) {
  return TestCluster(3, seed, properties, TestCluster::Controllers::first_broker);
}

task<void> create_named_topic(Cluster& client, std::string name) {
  const auto created = co_await client::create_topic(client, {.name = std::move(name), .partitions = 2});
  EXPECT_TRUE(created) << created.error().to_string();
}

task<std::vector<int32_t>> voters_of(Cluster& client) {
  std::vector<int32_t> ids;
  const auto quorum = co_await client::describe_quorum(client);
  EXPECT_TRUE(quorum) << quorum.error().to_string();
  if (quorum)
    for (const auto& voter : quorum->voters) ids.push_back(voter.id);
  co_return ids;
}

task<void> add(Cluster& client, int32_t node) {
  const auto added = co_await client::add_voter(client, node);
  EXPECT_TRUE(added) << added.error().to_string();
}

task<void> remove(Cluster& client, int32_t node) {
  const auto removed = co_await client::remove_voter(client, node);
  EXPECT_TRUE(removed) << removed.error().to_string();
}

using Ids = std::vector<int32_t>;

TEST(VoterChanges, quorum_grows_to_three_and_tolerates_loss_of_any_voter) {
  TestCluster cluster = dynamic_quorum_cluster();
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.run_client([&](Cluster& client) -> task<void> {
    EXPECT_EQ(co_await voters_of(client), Ids{1});
    co_await create_named_topic(client, "before");
    co_await add(client, 2);
    co_await add(client, 3);
    EXPECT_EQ(co_await voters_of(client), (Ids{1, 2, 3}));
  });
  for (int id = 1; id <= 3; ++id) {
    SCOPED_TRACE(id);
    cluster.kill(id);
    cluster.run_client(
        [&](Cluster& client) -> task<void> { co_await create_named_topic(client, fmt::format("without-{}", id)); });
    cluster.start(id);
    ASSERT_TRUE(cluster.run_until_ready());
  }
  // The first node's configuration still lists only itself.
  for (int id = 1; id <= 3; ++id) cluster.kill(id);
  for (int id = 1; id <= 3; ++id) cluster.start(id);
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.run_client([&](Cluster& client) -> task<void> {
    const auto topics = co_await client.all_topics();
    EXPECT_EQ(topics->size(), 4U);
  });
}

// A leader goes on listing an observer that is gone, so the client itself must refuse it.
TEST(VoterChanges, observer_that_has_just_died_is_not_added) {
  TestCluster cluster = dynamic_quorum_cluster();
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.world.run_for(TestCluster::second_us);
  cluster.kill(2);
  cluster.world.run_for(TestCluster::second_us / 10);
  cluster.run_client([&](Cluster& client) -> task<void> {
    const auto rejected = co_await client::add_voter(client, 2);
    EXPECT_THAT(rejected ? "" : rejected.error().to_string(), HasSubstr("not a running observer"));
    EXPECT_EQ(co_await voters_of(client), Ids{1});
  });
}

TEST(VoterChanges, voter_follows_a_leader_whose_addition_it_has_missed) {
  TestCluster cluster = dynamic_quorum_cluster();
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.run_client([&](Cluster& client) -> task<void> {
    co_await add(client, 2);
    co_await runtime::sleep_ms(500);
    cluster.world.wire().block(cluster.machine(1).host, cluster.machine(2).host);
    co_await add(client, 3);
  });
  cluster.kill(1);
  cluster.run_client([](Cluster& client) { return create_named_topic(client, "without-1"); });
}

TEST(VoterChanges, removed_leader_resigns_and_becomes_observer) {
  TestCluster cluster = dynamic_quorum_cluster();
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.run_client([&](Cluster& client) -> task<void> {
    co_await add(client, 2);
    co_await add(client, 3);
    co_await remove(client, 1);
    co_await create_named_topic(client, "without-the-first");
    EXPECT_EQ(co_await voters_of(client), (Ids{2, 3}));
    const auto quorum = co_await client::describe_quorum(client);
    EXPECT_NE(quorum->leader_id, 1);
  });
  cluster.kill(1);
  cluster.start(1);
  ASSERT_TRUE(cluster.run_until_ready()) << "an observer can also restart";
  cluster.run_client([&](Cluster& client) -> task<void> {
    co_await add(client, 1);
    EXPECT_EQ(co_await voters_of(client), (Ids{1, 2, 3}));
  });
}

// When both nodes crash, only the leader's log has the removal record.
TEST(VoterChanges, unreplicated_leader_removal_does_not_stall_quorum) {
  for (const int64_t after_ms : {0, 5, 10, 200}) {
    SCOPED_TRACE(after_ms);
    TestCluster cluster(2, 1, "", TestCluster::Controllers::first_broker);
    ASSERT_TRUE(cluster.run_until_ready());
    cluster.run_client([&](Cluster& client) -> task<void> { co_await add(client, 2); });
    cluster.world.run_for(TestCluster::second_us);
    cluster.world.pause(cluster.machine(2), TestCluster::second_us);  // node 2 must miss the removal record
    cluster.spawn_client([](Cluster& client) -> task<void> { (void)co_await client::remove_voter(client, 1); });
    cluster.world.run_for(after_ms * 1000);
    cluster.kill(1);
    cluster.kill(2);
    cluster.start(1);
    cluster.start(2);
    ASSERT_TRUE(cluster.run_until_ready());
    cluster.run_client([&](Cluster& client) -> task<void> { co_await create_named_topic(client, "later"); });
  }
}

TEST(VoterChanges, removal_that_leaves_no_live_majority_is_rejected) {
  TestCluster cluster = dynamic_quorum_cluster();
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.run_client([&](Cluster& client) -> task<void> {
    co_await add(client, 2);
    co_await add(client, 3);
  });
  cluster.kill(3);
  cluster.world.run_for(5 * TestCluster::second_us);
  cluster.run_client([&](Cluster& client) -> task<void> {
    const auto rejected = co_await client::remove_voter(client, 2);
    EXPECT_THAT(rejected ? "" : rejected.error().to_string(), HasSubstr("not fetching"));
    co_await remove(client, 3);
    co_await remove(client, 2);
    co_await create_named_topic(client, "alone");
  });
  cluster.world.run_for(15 * TestCluster::second_us);
  EXPECT_TRUE(cluster.problems(1).empty()) << "a sole voter reports no missing voters";
}

// After two leaders have been removed in a row, each of them may know the other as the last leader. Neither may keep
// treating the other as the leader indefinitely.
TEST(VoterChanges, removed_leaders_discover_remaining_voter) {
  for (const uint64_t seed : {1, 2, 3, 4, 5}) {
    SCOPED_TRACE(seed);
    TestCluster cluster = dynamic_quorum_cluster("", seed);
    ASSERT_TRUE(cluster.run_until_ready());
    cluster.run_client([&](Cluster& client) -> task<void> {
      co_await add(client, 2);
      co_await add(client, 3);
      for (int removed = 0; removed < 2; ++removed) {
        auto quorum = co_await client::describe_quorum(client);
        while (!quorum) {
          co_await runtime::sleep_ms(10);
          quorum = co_await client::describe_quorum(client);
        }
        co_await remove(client, quorum->leader_id);
      }
      co_await runtime::sleep_ms(5000);
      co_await create_named_topic(client, "later");
      co_await runtime::sleep_ms(1000);
      const auto quorum = co_await client::describe_quorum(client);
      EXPECT_TRUE(quorum) << quorum.error().to_string();
      EXPECT_EQ(quorum->voters.size(), 1U);
      EXPECT_EQ(quorum->observers.size(), 2U);
      for (const auto& observer : quorum->observers) EXPECT_EQ(observer.log_end_offset, quorum->high_watermark);
    });
  }
}

TEST(VoterChanges, controllers_auto_join_when_enabled) {
  TestCluster cluster = dynamic_quorum_cluster("controller.quorum.auto.join.enable=true\n");
  ASSERT_TRUE(cluster.run_until_ready());
  const auto wait_for_all = [&] {
    cluster.run_client([&](Cluster& client) -> task<void> {
      while (co_await voters_of(client) != Ids{1, 2, 3}) co_await runtime::sleep_ms(100);
    });
  };
  wait_for_all();
  cluster.run_client([&](Cluster& client) -> task<void> { co_await create_named_topic(client, "kept"); });

  // With a new disk, the node has a new directory ID and therefore counts as a different voter, which replaces the lost
  // voter.
  cluster.kill(2);
  cluster.world.replace_disk(cluster.machine(2));
  cluster.start(2);
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.world.run_for(10 * TestCluster::second_us);
  wait_for_all();
  cluster.kill(1);
  cluster.run_client([&](Cluster& client) -> task<void> {
    co_await create_named_topic(client, "later");
    co_await runtime::sleep_ms(100);  // another broker may answer
    EXPECT_EQ((co_await client.all_topics())->size(), 2U);
  });
}

TEST(VoterChanges, invalid_changes_are_rejected_with_reason) {
  TestCluster cluster = dynamic_quorum_cluster();
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.run_client([&](Cluster& client) -> task<void> {
    const auto error_of = [](const client::client_result<>& result) {
      return result ? "" : result.error().to_string();
    };
    EXPECT_THAT(error_of(co_await client::add_voter(client, 1)), HasSubstr("already a voter"));
    EXPECT_THAT(error_of(co_await client::add_voter(client, 7)), HasSubstr("is not a running observer"));
    EXPECT_THAT(error_of(co_await client::remove_voter(client, 2)), HasSubstr("is not a voter"));
    EXPECT_THAT(error_of(co_await client::remove_voter(client, 1)), HasSubstr("only voter"));
    EXPECT_EQ(co_await voters_of(client), Ids{1});
  });
}

}  // namespace
}  // namespace moldau::server
