// A broker with a failed log directory shuts down only if it cannot report the failure to the controller. If the broker
// kept running, it would remain the leader of partitions that it cannot serve (KIP-858).
#include "client/admin/delete_records.h"
#include "replicas/directories/directory_set.h"
#include "server/orders_for_test.h"

namespace moldau::server {
namespace {

struct TwoDirectoryWorld {
  static constexpr int64_t timeout_us = 20 * TestCluster::second_us;

  TwoDirectoryWorld() {
    EXPECT_TRUE(cluster.world.run_until([this] { return cluster.starting_node(1) != nullptr; }, timeout_us));
    node = cluster.starting_node(1);
    EXPECT_TRUE(cluster.run_until_ready());
  }
  void fail_directory() const {
    replicas::Replicas& replicas = node->broker().replicas;
    replicas.first_shard().shard.post(
        [&replicas] { replicas.directories->find("/b")->files->health()->set_offline("injected failure"); });
  }
  [[nodiscard]] bool stops_within(int64_t limit_us) {
    return cluster.world.run_until([this] { return !cluster.is_ready(1); }, limit_us);
  }

  TestCluster cluster{1, 1, "log.dirs=/a,/b\nmetadata.log.dir=/m\nlog.dir.failure.timeout.ms=20000\n"};
  Node* node = nullptr;
};

TEST(FailedDirectory, reported_failure_does_not_stop_broker) {
  TwoDirectoryWorld world;
  world.fail_directory();
  EXPECT_FALSE(world.stops_within(3 * world.timeout_us));
}

TEST(FailedDirectory, follower_stays_out_of_the_isr_until_its_directory_is_back) {
  TestCluster cluster(3, 1, "log.dirs=/a,/b\nmetadata.log.dir=/m\n");
  ASSERT_TRUE(cluster.run_until_ready());
  int follower = 0;
  cluster.run_client([&](Cluster& client) -> task<void> {
    co_await create_orders_topic(client, 3);
    follower = co_await leader_of(client) % 3 + 1;
    co_await runtime::sleep_ms(1000);
    cluster.machine(follower).disk_faults.directories["/a"] = runtime::simulated::DirectoryFault::failed;
    EXPECT_TRUE(co_await client::create_topic(client, {.name = "other", .partitions = 2, .replication_factor = 3}));
    co_await runtime::sleep_ms(1000);
    const int64_t start_us = cluster.world.now_us();
    ProduceResults sent;
    co_await produce(client, 0, 2, sent);
    EXPECT_TRUE((co_await client::delete_records(client, {{{topic, 0}, 1}})).begin()->second);
    EXPECT_LT(cluster.world.now_us() - start_us, 2 * TestCluster::second_us);
  });
  cluster.kill(follower);
  cluster.machine(follower).disk_faults.directories.clear();
  cluster.start(follower);
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.run_client([](Cluster& client) { return wait_for_isr(client, 3); });
}

TEST(FailedDirectory, unreported_failure_stops_broker_after_timeout) {
  TwoDirectoryWorld world;
  world.cluster.kill(TestCluster::controller_id);
  world.fail_directory();
  EXPECT_FALSE(world.stops_within(world.timeout_us));
  // The in-flight attempt to report the failure can add up to request.timeout.ms.
  EXPECT_TRUE(world.stops_within(30 * TestCluster::second_us));
}

}  // namespace
}  // namespace moldau::server
