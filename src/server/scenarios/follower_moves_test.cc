// A follower moves to another log directory while it replicates and truncates (KIP-113).
#include "client/admin/configs.h"
#include "protocol/messages/alter_replica_log_dirs_request.h"
#include "protocol/messages/alter_replica_log_dirs_response.h"
#include "server/orders_for_test.h"

namespace moldau::server {
namespace {

constexpr auto move_rate_key = "replica.alter.log.dirs.io.max.bytes.per.second";

// The contents of the broker's orders-0 log in this directory; empty if the log is not there.
Bytes log_bytes_in(TestCluster& cluster, int broker, const std::string& directory) {
  Bytes all;
  runtime::simulated::Disk& disk = cluster.machine(broker).disk;
  for (const std::string& path : disk.files(directory)) {
    runtime::simulated::InodePtr file;
    if (!path.contains("/orders-0/") || !path.ends_with(".log") || disk.find(path, file) != 0) continue;
    all.insert(all.end(), file->cached.begin(), file->cached.end());
  }
  return all;
}

std::string directory_with_log(TestCluster& cluster, int broker) {
  return log_bytes_in(cluster, broker, "/a").empty() ? "/b" : "/a";
}
std::string other_directory(const std::string& directory) { return directory == "/a" ? "/b" : "/a"; }

task<void> move_replica(Cluster& client, int32_t broker, std::string directory) {
  protocol::AlterReplicaLogDirsRequest request;
  request.dirs.push_back({.path = std::move(directory)});
  request.dirs[0].topics.push_back({.name = topic, .partitions = {0}});
  const auto connection = co_await client.broker(broker);
  const auto response = co_await (*connection)->call<protocol::AlterReplicaLogDirsResponse>(std::move(request));
  EXPECT_EQ(response->message.results.at(0).partitions.at(0).error_code, protocol::ErrorCode::none);
}

task<void> set_move_rate(Cluster& client, int32_t broker, std::optional<std::string> rate) {
  std::vector<client::ConfigChange> changes{{move_rate_key, std::move(rate)}};
  EXPECT_TRUE(co_await client::alter_broker_configs(client, broker, std::move(changes)));
  co_await runtime::sleep_ms(1000);  // wait for the broker to apply the new rate
}

TEST(FollowerMoves, keep_every_record_while_producers_append) {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    SCOPED_TRACE(seed);
    TestCluster cluster(2, seed, "log.dirs=/a,/b\n");
    ASSERT_TRUE(cluster.run_until_ready());
    ProduceResults sent;
    int32_t leader = -1;
    std::string target;
    cluster.run_client([&](Cluster& client) -> task<void> {
      co_await create_orders_topic(client, 2, 1, {{"min.insync.replicas", "2"}});
      co_await produce(client, 0, 10, sent);
      leader = co_await leader_of(client);
      target = other_directory(directory_with_log(cluster, 3 - leader));
      runtime::Scope producer;
      producer.spawn(produce(client, 10, 100, sent));
      co_await move_replica(client, 3 - leader, target);
      co_await producer.join();
      co_await runtime::sleep_ms(5000);
    });
    EXPECT_EQ(sent.acknowledged.size(), 110U);
    EXPECT_EQ(log_bytes_in(cluster, 3 - leader, target),
              log_bytes_in(cluster, leader, directory_with_log(cluster, leader)));
    EXPECT_TRUE(log_bytes_in(cluster, 3 - leader, other_directory(target)).empty());
  }
}

TEST(FollowerMoves, delete_future_log_if_the_disk_fills) {
  TestCluster cluster(2, 1, "log.dirs=/a,/b\n");
  ASSERT_TRUE(cluster.run_until_ready());
  ProduceResults sent;
  cluster.run_client([&](Cluster& client) -> task<void> {
    co_await create_orders_topic(client, 2);
    co_await produce(client, 0, 200, sent);
    const int32_t follower = 3 - co_await leader_of(client);
    runtime::simulated::Disk& disk = cluster.machine(follower).disk;
    const auto has_future_log = [&] {
      return std::ranges::any_of(disk.files(), [](const std::string& path) { return path.contains("-future/"); });
    };
    const std::string source = directory_with_log(cluster, follower);
    const Bytes records = log_bytes_in(cluster, follower, source);
    co_await set_move_rate(client, follower, "500");
    co_await move_replica(client, follower, other_directory(source));
    EXPECT_TRUE(has_future_log());
    disk.capacity_bytes = disk.used_bytes();
    co_await runtime::sleep_ms(60'000);
    EXPECT_FALSE(has_future_log());
    EXPECT_EQ(log_bytes_in(cluster, follower, source), records);
  });
}

// The future log has records that only the deposed leader had, and the new leader writes different records at those
// offsets.
TEST(FollowerMoves, truncate_future_log_along_with_follower) {
  TestCluster cluster(2, 1, "log.dirs=/a,/b\n");
  ASSERT_TRUE(cluster.run_until_ready());
  ProduceResults sent;
  int32_t deposed = -1;
  cluster.run_client([&](Cluster& client) -> task<void> {
    co_await create_orders_topic(client, 2);
    co_await produce(client, 0, 5, sent);
    deposed = co_await leader_of(client);
    co_await set_move_rate(client, deposed, "1");
  });
  const int32_t successor = 3 - deposed;
  const std::string source = directory_with_log(cluster, deposed);
  const size_t common_bytes = log_bytes_in(cluster, deposed, source).size();
  cluster.world.wire().block_both(cluster.machine(deposed).host, cluster.machine(successor).host);
  cluster.world.wire().block_both(cluster.machine(deposed).host, cluster.machine(TestCluster::controller_id).host);
  cluster.run_client([&](Cluster& client) -> task<void> {
    client::Producer producer(client, {.acks = 1, .idempotent = false, .linger_ms = 0});
    EXPECT_TRUE(
        co_await producer.send({.topic = topic, .partition = 0, .value = to_bytes("lost")}, [](const auto&) {}));
    co_await producer.flush();
    co_await producer.close();
    co_await move_replica(client, deposed,
                          other_directory(source));  // copies everything, then is throttled for a minute
  });
  ASSERT_GT(log_bytes_in(cluster, deposed, source).size(), common_bytes);
  cluster.world.run_for(15 * TestCluster::second_us);
  cluster.world.wire().heal();
  cluster.run_client([&](Cluster& client) -> task<void> {
    while (co_await leader_of(client) != successor) co_await runtime::sleep_ms(100);
    co_await wait_for_isr(client, 2);
    co_await produce(client, 5, 5, sent);
    EXPECT_EQ(directory_with_log(cluster, deposed), source);
    co_await set_move_rate(client, deposed, std::nullopt);
    co_await runtime::sleep_ms(3000);
  });
  EXPECT_EQ(log_bytes_in(cluster, deposed, other_directory(source)),
            log_bytes_in(cluster, successor, directory_with_log(cluster, successor)));
}

}  // namespace
}  // namespace moldau::server
