// What a partition reassignment means for producers, and for a broker that misses it.
#include "client/admin/reassignments.h"
#include "server/orders_for_test.h"

namespace moldau::server {
namespace {

struct Reassignment : ::testing::Test {
  void create_on(std::vector<int32_t> replicas, std::vector<std::pair<std::string, std::string>> configs) {
    ASSERT_TRUE(nodes.run_until_ready());
    nodes.run_client([&](Cluster& cluster) { return create_orders_topic(cluster, 1, 1, configs); });
    move_to(std::move(replicas));
    append(10);
  }
  void move_to(std::vector<int32_t> replicas) {
    const std::vector<client::NewPartitionReassignment> targets{{{topic, 0}, std::move(replicas)}};
    nodes.run_client([&](Cluster& cluster) -> task<void> { EXPECT_TRUE(co_await client::reassign(cluster, targets)); });
    settle();
  }
  void append(int count) {
    nodes.run_client([&](Cluster& cluster) { return produce(cluster, 0, count, sent); });
    settle();
  }
  void kill(int id) {
    nodes.kill(id);
    settle();
  }
  void start(int id) {
    nodes.start(id);
    settle();
  }
  void settle() { nodes.world.run_for(20 * TestCluster::second_us); }
  [[nodiscard]] bool has_stray_log(int id) {
    return std::ranges::any_of(nodes.machine(id).disk.files("/data"),
                               [](const std::string& path) { return path.contains("-stray/"); });
  }

  TestCluster nodes{3};
  ProduceResults sent;
};

TEST_F(Reassignment, a_sole_replica_accepts_writes_while_it_moves) {
  create_on({1}, {{"min.insync.replicas", "2"}});
  kill(2);
  move_to({2});
  append(1);
  EXPECT_EQ(sent.failures, 0);
}

TEST_F(Reassignment, a_replaced_log_is_deleted_once_the_partition_is_fully_replicated) {
  create_on({1, 2}, {});
  kill(1);
  move_to({2, 3});
  kill(3);
  start(1);
  EXPECT_TRUE(has_stray_log(1));
  start(3);
  EXPECT_FALSE(has_stray_log(1));
}

TEST_F(Reassignment, a_replaced_log_is_kept_if_the_leader_lacks_its_records) {
  create_on({1, 2}, {{"unclean.leader.election.enable", "true"}, {"min.insync.replicas", "1"}});
  kill(2);
  append(5);
  kill(1);
  start(2);
  append(20);
  move_to({2, 3});
  start(1);
  EXPECT_TRUE(has_stray_log(1));
}

TEST_F(Reassignment, a_replaced_log_is_kept_for_records_after_its_last_checkpoint) {
  create_on({1, 2}, {{"unclean.leader.election.enable", "true"}, {"min.insync.replicas", "1"}});
  kill(2);
  nodes.run_client([&](Cluster& cluster) { return produce(cluster, 0, 5, sent); });
  kill(1);
  ASSERT_EQ(sent.failures, 0);
  start(2);
  move_to({2, 3});
  start(1);
  EXPECT_TRUE(has_stray_log(1));
}

}  // namespace
}  // namespace moldau::server
