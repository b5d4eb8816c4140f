// What a broker does besides serving records while its second disk hangs. In each test, that work is the first to find
// the disk hung.
#include "client/admin/configs.h"
#include "client/admin/log_directories.h"
#include "client/admin/reassignments.h"
#include "protocol/messages/write_txn_markers_request.h"
#include "protocol/messages/write_txn_markers_response.h"
#include "server/orders_for_test.h"

namespace moldau::server {
namespace {

// Broker 1 has the only replica of "orders" in /a, and that of "other" in /b.
struct HungDisk : testing::Test {
  static constexpr int64_t second_us = TestCluster::second_us;

  void SetUp() override {
    ASSERT_TRUE(cluster.run_until_ready());
    cluster.run_client([](Cluster& client) -> task<void> {
      co_await create_on_broker_1(client, topic, "/a");
      co_await create_on_broker_1(client, "other", "/b");
    });
    cluster.world.run_for(70 * second_us);  // until all checkpoints are written
  }

  static task<void> create_on_broker_1(Cluster& client, std::string name, std::string directory) {
    EXPECT_TRUE(co_await client::create_topic(client, {name, 1, 1}));
    co_await runtime::sleep_ms(500);
    EXPECT_TRUE(co_await client::reassign(client, {{{name, 0}, std::vector{1}}}));
    co_await runtime::sleep_ms(2000);
    EXPECT_TRUE(co_await client::move_replica(client, name, 0, directory, 1));
    EXPECT_TRUE(co_await write(client, name));
  }

  static task<bool> write(Cluster& client, std::string name, int32_t partition = 0, int64_t timeout_ms = 3000) {
    bool is_acknowledged = false;
    client::Producer producer(client, {.linger_ms = 0, .delivery_timeout_ms = timeout_ms, .allow_auto_create = false});
    (void)co_await producer.send(
        {.topic = name, .partition = partition, .key = to_bytes("key"), .value = to_bytes("value")},
        [&](const auto& delivery) { is_acknowledged = delivery.has_value(); });
    co_await producer.flush();
    co_await producer.close();
    co_return is_acknowledged;
  }

  void hang(const std::string& directory = "/b") {
    cluster.machine(1).disk_faults.directories[directory] = runtime::simulated::DirectoryFault::hung;
  }
  void repair() {
    cluster.machine(1).disk_faults.directories.clear();
    cluster.world.run_for(80 * second_us);
  }
  void expect_writable(const std::string& name, int32_t partitions = 1) {
    cluster.run_client([&](Cluster& client) -> task<void> {
      for (int32_t index = 0; index < partitions; ++index)
        EXPECT_TRUE(co_await write(client, name, index)) << name << index;
    });
  }
  [[nodiscard]] bool has_files(const std::string& prefix) {
    return std::ranges::any_of(cluster.machine(1).disk.files(prefix.substr(0, 2)),
                               [&](const auto& path) { return path.starts_with(prefix); });
  }
  void restart() {
    cluster.kill(1);
    cluster.start(1);
    ASSERT_TRUE(cluster.run_until_ready());
  }

  TestCluster cluster{2, 1, "log.dirs=/a,/b\n"};
};

TEST_F(HungDisk, new_replicas_go_to_the_other_disk) {
  for (const std::string name : {"before", "during"}) {
    SCOPED_TRACE(name);
    cluster.spawn_client([name](Cluster& client) -> task<void> {
      (void)co_await client::create_topic(client, {name, 1, 2, {{"min.insync.replicas", "2"}}});
    });
    if (name == "during") ASSERT_TRUE(cluster.world.run_until([&] { return has_files("/b/during"); }, second_us));
    hang();
    cluster.world.run_for(9 * second_us);
    expect_writable(name);
    expect_writable(topic);
    repair();
    EXPECT_FALSE(has_files("/b/" + name));
    EXPECT_THAT(cluster.problems(1), testing::IsEmpty());
  }
}

TEST_F(HungDisk, an_unfinished_creation_does_not_hide_the_log_on_it) {
  ASSERT_EQ(cluster.machine(1).disk.create_directory("/a/other-0"), 0);
  hang();
  restart();
  cluster.run_client([](Cluster& client) -> task<void> { EXPECT_FALSE(co_await write(client, "other")); });
}

TEST_F(HungDisk, a_topic_is_deleted_and_created_again) {
  hang();
  cluster.run_client([](Cluster& client) -> task<void> {
    EXPECT_TRUE(co_await client::delete_topic(client, "other"));
    EXPECT_TRUE(co_await client::create_topic(client, {"other", 2, 2, {{"min.insync.replicas", "2"}}}));
  });
  cluster.world.run_for(20 * second_us);
  expect_writable(topic);
  expect_writable("other", 2);
  repair();
  EXPECT_FALSE(has_files("/b/other"));
  restart();
  expect_writable("other", 2);
}

TEST_F(HungDisk, a_replica_leaves_and_returns) {
  const auto assign = [this](std::vector<int32_t> brokers) {
    cluster.run_client([&](Cluster& client) -> task<void> {
      EXPECT_TRUE(co_await client::reassign(client, {{{"other", 0}, brokers}}));
    });
    cluster.world.run_for(15 * second_us);
  };
  assign({2});
  assign({2, 1});
  ASSERT_TRUE(has_files("/b/other-0/"));
  hang();
  cluster.spawn_client([](Cluster& client) -> task<void> { (void)co_await write(client, "other"); });
  cluster.world.run_for(second_us);
  assign({2});
  assign({2, 1});
  expect_writable(topic);
  expect_writable("other");
  repair();
  assign({1});
  cluster.kill(2);
  expect_writable("other");
  EXPECT_THAT(cluster.problems(1), testing::IsEmpty());
}

TEST_F(HungDisk, a_topic_is_deleted_while_it_moves_there) {
  cluster.run_client([](Cluster& client) -> task<void> {
    co_await create_on_broker_1(client, "moving", "/a");
    EXPECT_TRUE(co_await write(client, "moving"));
    EXPECT_TRUE(co_await client::alter_broker_configs(
        client, 1, {{"replica.alter.log.dirs.io.max.bytes.per.second", "50"}}, false));
    co_await runtime::sleep_ms(500);
    EXPECT_TRUE(co_await client::move_replica(client, "moving", 0, "/b", 1));
  });
  hang();
  cluster.world.run_for(20 * second_us);
  expect_writable("moving");
  cluster.run_client(
      [](Cluster& client) -> task<void> { EXPECT_TRUE(co_await client::delete_topic(client, "moving")); });
  cluster.world.run_for(20 * second_us);
  expect_writable(topic);
  repair();
  EXPECT_FALSE(has_files("/a/moving") || has_files("/b/moving"));
}

TEST_F(HungDisk, logs_on_the_other_disk_are_compacted) {
  const auto dirty = [this](const std::string& name) {
    cluster.run_client([&](Cluster& client) -> task<void> {
      EXPECT_TRUE(co_await client::alter_topic_configs(client, name,
                                                       {{"cleanup.policy", "compact"}, {"segment.ms", "1"}}, false));
      for (int i = 0; i < 5; ++i, co_await runtime::sleep_ms(20)) EXPECT_TRUE(co_await write(client, name));
    });
  };
  dirty("other");
  hang();
  cluster.world.run_for(20 * second_us);
  dirty(topic);
  cluster.world.run_for(40 * second_us);
  cluster.run_client([](Cluster& client) -> task<void> { EXPECT_EQ((co_await read_all(client, 6)).size(), 2U); });
}

TEST_F(HungDisk, a_request_that_has_reached_it_does_not_hold_up_its_connection) {
  hang();
  cluster.run_client([this](Cluster& client) -> task<void> {
    runtime::Scope stuck;
    stuck.spawn([](Cluster& shared) -> task<void> { (void)co_await write(shared, "other", 0, 60'000); }(client));
    co_await runtime::sleep_ms(100);
    const int64_t start_us = cluster.world.now_us();
    EXPECT_TRUE(co_await write(client, topic, 0, 60'000));
    EXPECT_LT(cluster.world.now_us() - start_us, 9 * second_us);
    co_await stuck.join();
  });
}

TEST_F(HungDisk, a_transaction_marker_fails_so_that_it_can_be_repeated) {
  hang();
  cluster.run_client([](Cluster& client) -> task<void> {
    protocol::WriteTxnMarkersRequest request;
    request.markers.push_back({.producer_id = 7, .topics = {{.name = "other", .partition_indexes = {0}}}});
    const auto response =
        co_await (co_await client.broker(1)).value()->call<protocol::WriteTxnMarkersResponse>(request);
    EXPECT_TRUE(response && response->message.markers.at(0).topics.at(0).partitions.at(0).error_code ==
                                protocol::ErrorCode::kafka_storage_error);
  });
}

TEST_F(HungDisk, the_node_starts_without_it_whenever_the_hang_begins) {
  for (const std::string_view status : {"", "quorum", "registering", "opening its logs"}) {
    SCOPED_TRACE(status);
    cluster.kill(1);
    cluster.start(1);
    ASSERT_TRUE(cluster.world.run_until(
        [&] {
          return cluster.starting_node(1) != nullptr && cluster.starting_node(1)->not_ready_reason().contains(status);
        },
        30 * second_us));
    hang();
    ASSERT_TRUE(cluster.run_until_ready(30 * second_us));
    expect_writable(topic);
    EXPECT_THAT(cluster.problems(1), testing::Contains(testing::HasSubstr("/b was hung at startup")));
    repair();
    restart();
    expect_writable("other");
    EXPECT_FALSE(has_files("/a/other-0/"));
  }
}

TEST_F(HungDisk, a_startup_outlasts_a_short_hang) {
  hang();
  cluster.kill(1);
  cluster.start(1);
  cluster.world.run_for(10 * second_us);
  repair();
  expect_writable("other");
}

TEST_F(HungDisk, the_node_stops_and_keeps_the_records_of_its_other_disk) {
  ProduceResults sent;
  cluster.run_client([&](Cluster& client) { return produce(client, 0, 10, sent); });
  cluster.kill(1);
  cluster.start(1);
  ASSERT_TRUE(cluster.world.run_until([&] { return cluster.starting_node(1) != nullptr; }, second_us));
  std::string reason;
  cluster.starting_node(1)->on_hung_shutdown = [&reason](const std::string& message) { reason = message; };
  ASSERT_TRUE(cluster.run_until_ready());
  hang();
  cluster.spawn_client([](Cluster& client) -> task<void> { (void)co_await write(client, "other"); });
  cluster.world.run_for(second_us);
  cluster.request_stop(1);
  EXPECT_TRUE(cluster.world.run_until([&] { return reason.contains("/b"); }, 9 * second_us));
  cluster.world.crash(cluster.machine(1));
  repair();
  cluster.start(1);
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.run_client([&](Cluster& client) -> task<void> {
    EXPECT_TRUE(std::ranges::includes(co_await read_all(client, 11), sent.acknowledged));
  });
}

}  // namespace
}  // namespace moldau::server
