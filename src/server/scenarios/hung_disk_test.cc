// What a broker does besides serving records while its second disk hangs. In each test, that work is the first to find
// the disk hung.
#include <ranges>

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

  explicit HungDisk(const std::string& properties = "") : cluster(2, 1, "log.dirs=/a,/b\n" + properties) {}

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
  // Lets `count` more operations on /b succeed.
  void hang_after(int count) {
    cluster.world.set_trace_sink([this, count](const std::string& event) mutable {
      if (event.contains(" /b") && count-- == 0) hang();
    });
  }
  [[nodiscard]] bool is_hanging() { return !cluster.machine(1).disk_faults.directories.empty(); }
  void repair() {
    cluster.world.set_trace_sink(nullptr);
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
  void assign(const std::string& name, std::vector<int32_t> brokers) {
    cluster.run_client(
        [&](Cluster& client) -> task<void> { EXPECT_TRUE(co_await client::reassign(client, {{{name, 0}, brokers}})); });
    cluster.world.run_for(15 * second_us);
  }
  // Null if the broker has no such log.
  [[nodiscard]] runtime::simulated::InodePtr first_segment(int broker, const std::string& name) {
    runtime::simulated::InodePtr file;
    for (const std::string& path : cluster.machine(broker).disk.files())
      if (path.ends_with(name + "-0/00000000000000000000.log")) (void)cluster.machine(broker).disk.find(path, file);
    return file;
  }
  void restart() {
    cluster.kill(1);
    cluster.start(1);
    ASSERT_TRUE(cluster.run_until_ready());
  }

  TestCluster cluster;
};

// Logs are created with their topics.
struct HungDiskWithoutSleep : HungDisk {
  HungDiskWithoutSleep() : HungDisk("moldau.partition.sleep.ms=-1\n") {}
};

// A log that sleeps on the hung disk is refused before any work reaches the disk, so open logs are another case.
struct HungDiskWithAnySleep : HungDisk, testing::WithParamInterface<bool> {
  HungDiskWithAnySleep() : HungDisk(GetParam() ? "" : "moldau.partition.sleep.ms=-1\n") {}
};
INSTANTIATE_TEST_SUITE_P(Logs, HungDiskWithAnySleep, testing::Bool(),
                         [](const auto& test) { return test.param ? "asleep" : "awake"; });

TEST_F(HungDisk, new_sleeping_replicas_go_to_the_other_disk) {
  hang();
  cluster.world.run_for(70 * second_us);  // until the node has noticed
  cluster.run_client([](Cluster& client) -> task<void> {
    EXPECT_TRUE(co_await client::create_topic(client, {"new", 1, 2, {{"min.insync.replicas", "2"}}}));
  });
  expect_writable("new");
  repair();
  EXPECT_FALSE(has_files("/b/new"));
}

TEST_F(HungDiskWithoutSleep, new_replicas_go_to_the_other_disk) {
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

TEST_P(HungDiskWithAnySleep, a_replica_leaves_and_returns) {
  assign("other", {2});
  assign("other", {2, 1});
  ASSERT_TRUE(has_files("/b/other-0/"));
  hang();
  cluster.spawn_client([](Cluster& client) -> task<void> { (void)co_await write(client, "other"); });
  cluster.world.run_for(second_us);
  assign("other", {2});
  assign("other", {2, 1});
  expect_writable(topic);
  expect_writable("other");
  repair();
  assign("other", {1});
  cluster.kill(2);
  expect_writable("other");
  EXPECT_THAT(cluster.problems(1), testing::IsEmpty());
}

TEST_P(HungDiskWithAnySleep, a_topic_is_deleted_while_it_moves_there) {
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

TEST_F(HungDisk, a_replica_stays_writable_at_whichever_step_its_move_there_hangs) {
  ProduceResults sent;
  const auto move_to = [this](std::string directory) {
    cluster.spawn_client([directory](Cluster& client) -> task<void> {
      (void)co_await client::move_replica(client, topic, 0, directory, 1);
    });
    cluster.world.run_for(9 * second_us);
  };
  for (int step = 0; !HasFailure(); ++step) {
    SCOPED_TRACE(step);
    hang_after(step);
    move_to("/b");
    if (has_files("/b/orders-0/") && !has_files("/a/orders-0/")) break;
    ASSERT_TRUE(is_hanging());
    cluster.run_client([&](Cluster& client) { return produce(client, step, 1, sent); }, 2 * second_us);
    repair();
    move_to("/b");
    EXPECT_TRUE(has_files("/b/orders-0/") && !has_files("/a/orders-0/"));
    move_to("/a");
    cluster.world.run_for(70 * second_us);
  }
  repair();
  restart();
  cluster.run_client([&](Cluster& client) -> task<void> {
    EXPECT_TRUE(std::ranges::includes(co_await read_all(client, sent.acknowledged.size() + 1), sent.acknowledged));
  });
}

TEST_F(HungDisk, a_follower_truncates_while_it_moves_there) {
  assign(topic, {1, 2});
  ProduceResults sent;
  cluster.run_client([&](Cluster& client) -> task<void> {
    co_await produce(client, 0, 200, sent);
    EXPECT_TRUE(co_await client::alter_broker_configs(
        client, 1, {{"replica.alter.log.dirs.io.max.bytes.per.second", "4000"}}, false));
    co_await runtime::sleep_ms(500);
  });
  for (const int peer : {2, TestCluster::controller_id})
    cluster.world.wire().block_both(cluster.machine(1).host, cluster.machine(peer).host);
  cluster.run_client([](Cluster& client) -> task<void> {
    client::Producer producer(client, {.acks = 1, .idempotent = false, .linger_ms = 0});
    EXPECT_TRUE(
        co_await producer.send({.topic = topic, .partition = 0, .value = to_bytes("lost")}, [](const auto&) {}));
    co_await producer.flush();
    co_await producer.close();
    EXPECT_TRUE(co_await client::move_replica(client, topic, 0, "/b", 1));
  });
  cluster.world.run_for(second_us / 2);  // the first chunk has been copied
  hang();
  cluster.world.run_for(15 * second_us);
  cluster.world.wire().heal();
  cluster.world.run_for(15 * second_us);
  cluster.run_client([&](Cluster& client) -> task<void> {
    co_await wait_for_isr(client, 2);
    co_await produce(client, 200, 5, sent);
  });
  repair();
  EXPECT_TRUE(has_files("/b/orders-0/") && !has_files("/a/orders-0/"));
  EXPECT_EQ(first_segment(1, topic)->cached, first_segment(2, topic)->cached);
}

// With a cold cache, the scrubbers of both shards reach the hung disk first. Otherwise the repairs do.
TEST_P(HungDiskWithAnySleep, logs_on_the_other_disk_are_scrubbed_and_repaired) {
  const std::vector<std::string> others{"other", "other1", "other2", "other3"};
  cluster.run_client([&](Cluster& client) -> task<void> {
    for (const std::string& name : others | std::views::drop(1)) co_await create_on_broker_1(client, name, "/b");
    EXPECT_TRUE(co_await client::alter_broker_configs(client, 1, {{"moldau.scrub.interval.ms", "1000"}}, false));
  });
  assign(topic, {1, 2});
  for (const std::string& name : others) assign(name, {1, 2});
  for (const bool has_cold_cache : {true, false}) {
    SCOPED_TRACE(has_cold_cache);
    cluster.world.run_for(70 * second_us);
    cluster.machine(1).disk_faults.has_cold_cache = has_cold_cache;
    for (const std::string& name : others) first_segment(1, name)->cached.back() ^= std::byte{1};
    if (has_cold_cache) hang();
    cluster.world.set_trace_sink([this](const std::string& event) {
      if (event.contains(" write /b/other")) hang();
    });
    cluster.world.run_for(10 * second_us);
    first_segment(1, topic)->cached.back() ^= std::byte{1};
    cluster.world.run_for(20 * second_us);
    EXPECT_EQ(first_segment(1, topic)->cached, first_segment(2, topic)->cached);
    repair();
    EXPECT_THAT(cluster.problems(1), testing::IsEmpty());
  }
}

TEST_P(HungDiskWithAnySleep, logs_on_the_other_disk_are_compacted) {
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

TEST_P(HungDiskWithAnySleep, a_request_that_has_reached_it_does_not_hold_up_its_connection) {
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

TEST_F(HungDisk, the_node_starts_at_whichever_step_a_new_disk_hangs) {
  runtime::simulated::Disk& disk = cluster.machine(1).disk;
  for (int step = 0; !HasFailure(); ++step) {
    SCOPED_TRACE(step);
    cluster.kill(1);
    cluster.machine(1).disk_faults.directories.clear();
    for (const std::string& path : disk.files("/b")) {
      ASSERT_EQ(disk.remove(path), 0);
      (void)disk.remove(path.substr(0, path.rfind('/')));
    }
    hang_after(step);
    cluster.start(1);
    ASSERT_TRUE(cluster.run_until_ready(30 * second_us));
    if (!is_hanging()) break;
    expect_writable(topic);
  }
}

TEST_F(HungDisk, the_node_starts_although_it_cannot_copy_a_lost_tail_there) {
  assign("other", {1, 2});
  cluster.run_client([](Cluster& client) -> task<void> { EXPECT_TRUE(co_await write(client, "other")); });
  cluster.world.run_for(10 * second_us);
  cluster.kill(2);
  cluster.world.run_for(15 * second_us);
  cluster.world.crash(cluster.machine(1));
  const auto segment = first_segment(1, "other");
  segment->cached = segment->durable = {};
  segment->min_size_bytes = 0;
  cluster.start(1);
  cluster.world.run_for(20 * second_us);
  ASSERT_FALSE(cluster.is_ready(1));  // it waits for the other replica
  hang();
  cluster.start(2);
  ASSERT_TRUE(cluster.run_until_ready(30 * second_us));
}

TEST_F(HungDisk, a_startup_outlasts_a_short_hang) {
  hang();
  cluster.kill(1);
  cluster.start(1);
  cluster.world.run_for(10 * second_us);
  repair();
  expect_writable("other");
}

TEST_P(HungDiskWithAnySleep, the_node_stops_and_keeps_the_records_of_its_other_disk) {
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
