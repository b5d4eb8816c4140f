// Measures how long producers stall when one of three combined-mode nodes with default timeouts fails. Each test fails
// every node in turn, so the failure of the active controller is covered too.
#include <array>

#include "client/admin/topics.h"
#include "client/connection.h"
#include "protocol/batch_builder.h"
#include "protocol/messages/produce_request.h"
#include "protocol/messages/produce_response.h"
#include "server/cluster_for_test.h"

namespace moldau::server {
namespace {

using client::Cluster;
using runtime::task;

// Continuously writes with acks=all to every partition on every node, so that client timeouts and stale metadata do not
// affect the measurement.
class FailoverWorld {
 public:
  FailoverWorld() {
    cluster.world.wire().faults.powered_off = 0;  // the machine outlives the process, and refuses connections
    cluster.world.wire().faults.slow = 0;         // exclude TCP retransmission delays
    EXPECT_TRUE(cluster.run_until_ready());
    cluster.spawn_client([this](Cluster& client) { return write_everywhere(client); });
    await_writes();
    cluster.world.run_for(TestCluster::second_us);
    for (Progress& partition : partitions_) partition.max_stall_us = 0;
  }

  void kill(int id) {
    // The kernel closes a killed process's connections immediately; the simulated network may take five seconds.
    cluster.world.wire().break_connections(cluster.machine(id).host);
    cluster.kill(id);
  }

  // Runs until each partition has accepted a new write. Returns the longest gap between writes to any partition.
  int64_t max_stall_ms() {
    await_writes();
    return std::ranges::max(partitions_, {}, &Progress::max_stall_us).max_stall_us / 1000;
  }

  TestCluster cluster{3, 1, "min.insync.replicas=2\n", TestCluster::Controllers::every_broker};

 private:
  // The timestamps are those of the last acknowledged write.
  struct Progress {
    int64_t sent_us = 0;
    int64_t acknowledged_us = 0;
    int64_t max_stall_us = 0;
  };
  static constexpr int32_t partition_count = 3;  // one leader per node

  void await_writes() {
    const int64_t from_us = cluster.world.now_us();
    const auto is_written = [from_us](const Progress& partition) { return partition.sent_us > from_us; };
    EXPECT_TRUE(cluster.world.run_until([&] { return std::ranges::all_of(partitions_, is_written); },
                                        60 * TestCluster::second_us))
        << "a partition is not accepting writes";
  }

  task<void> write_everywhere(Cluster& client) {
    EXPECT_TRUE(
        co_await client::create_topic(client, {.name = "t", .partitions = partition_count, .replication_factor = 3}));
    runtime::Scope writers;
    for (int id = 1; id <= 3; ++id)
      for (int32_t partition = 0; partition < partition_count; ++partition)
        writers.spawn(write_loop(client.environment(), id, partition));
    co_await writers.join();
  }

  task<void> write_loop(runtime::Environment& environment, int id, int32_t partition) {
    protocol::BatchBuilder builder({});
    builder.append(1'750'000'000'000, std::nullopt, as_bytes("value"));
    const Bytes batch = builder.finish();
    protocol::ProduceRequest request;
    request.acks = -1;
    request.timeout_ms = 30'000;
    auto& topic_data = request.topic_data.emplace_back();
    topic_data.name = "t";
    auto& data = topic_data.partition_data.emplace_back();
    data.index = partition;
    data.records = protocol::Records(batch);
    runtime::Scope reader;
    const auto connection =
        co_await client::BrokerConnection::open(environment, reader, {cluster.machine(id).host, 9092}, {});
    EXPECT_TRUE(connection);
    Progress& progress = partitions_.at(static_cast<size_t>(partition));
    while (connection) {
      const int64_t sent_us = cluster.world.now_us();
      const auto response = co_await (*connection)->call<protocol::ProduceResponse>(request, request.timeout_ms, 12);
      if (!response) break;
      if (response->message.responses.at(0).partition_responses.at(0).error_code == protocol::ErrorCode::none) {
        const int64_t now_us = cluster.world.now_us();
        progress = {sent_us, now_us, std::max(progress.max_stall_us, now_us - progress.acknowledged_us)};
      }
      co_await runtime::sleep_ms(50);
    }
    if (connection) (*connection)->close();
    co_await reader.join();
  }

  std::array<Progress, partition_count> partitions_;
};

// To pass, a new active controller must fence the previous controller's broker immediately, because its first periodic
// session check runs only a second later.
TEST(Failover, writes_resume_within_one_second_of_crash) {
  for (int id = 1; id <= 3; ++id) {
    FailoverWorld world;
    world.kill(id);
    EXPECT_LT(world.max_stall_ms(), 1'000) << "node " << id;
  }
}

// The new process refuses connections until it can serve them, so the controller does not take it for the old one.
TEST(Failover, writes_resume_within_one_second_of_crash_followed_by_a_slow_startup) {
  for (int id = 1; id <= 3; ++id) {
    FailoverWorld world;
    world.kill(id);
    world.cluster.machine(id).disk_faults.slow = 1;
    world.cluster.machine(id).disk_faults.max_slow_us = TestCluster::second_us;
    world.cluster.start(id);
    EXPECT_LT(world.max_stall_ms(), 1'000) << "node " << id;
  }
}

TEST(Failover, controlled_shutdown_is_fast_and_stalls_writes_for_under_two_seconds) {
  for (int id = 1; id <= 3; ++id) {
    FailoverWorld world;
    TestCluster& cluster = world.cluster;
    cluster.request_stop(id);
    EXPECT_TRUE(cluster.world.run_until([&] { return !cluster.machine(id).is_running(); }, 5 * TestCluster::second_us))
        << "node " << id;
    EXPECT_LT(world.max_stall_ms(), 2'000) << "node " << id;
  }
}

TEST(Failover, writes_resume_within_fifteen_seconds_when_node_is_paused) {
  for (int id = 1; id <= 3; ++id) {
    FailoverWorld world;
    world.cluster.world.pause(world.cluster.machine(id), 600 * TestCluster::second_us);
    EXPECT_LT(world.max_stall_ms(), 15'000) << "node " << id;
  }
}

// Clients can still reach the isolated node.
TEST(Failover, writes_resume_within_fifteen_seconds_when_node_is_isolated) {
  for (int id = 1; id <= 3; ++id) {
    FailoverWorld world;
    TestCluster& cluster = world.cluster;
    for (int other = 1; other <= 3; ++other)
      if (other != id) cluster.world.wire().block_both(cluster.machine(id).host, cluster.machine(other).host);
    EXPECT_LT(world.max_stall_ms(), 15'000) << "node " << id;
  }
}

}  // namespace
}  // namespace moldau::server
