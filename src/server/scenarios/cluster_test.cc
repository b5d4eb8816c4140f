// Three brokers with one controller: replication and leader changes, as seen by clients.
#include <gmock/gmock.h>

#include <map>

#include "client/admin/topics.h"
#include "client/fetcher.h"
#include "client/producer.h"
#include "protocol/messages/create_topics_response.h"
#include "protocol/messages/list_offsets_request.h"
#include "protocol/messages/list_offsets_response.h"
#include "server/cluster_for_test.h"
#include "server/orders_for_test.h"

namespace moldau::server {
namespace {

TEST(Cluster, brokers_join_and_replicate) {
  TestCluster cluster(3);
  ASSERT_TRUE(cluster.run_until_ready());
  ProduceResults sent;
  cluster.run_client([&](Cluster& client) -> task<void> {
    co_await create_orders_topic(client, 3, 1, {{"min.insync.replicas", "2"}});
    co_await produce(client, 0, 20, sent);
    EXPECT_EQ(sent.failures, 0);
    EXPECT_EQ(co_await read_all(client, 20), sent.acknowledged);
    co_await wait_for_isr(client, 3);
  });
}

TEST(Cluster, broker_with_full_disk_fails_over) {
  TestCluster cluster(3);
  ASSERT_TRUE(cluster.run_until_ready());
  ProduceResults sent;
  cluster.run_client([&](Cluster& client) -> task<void> {
    co_await create_orders_topic(client, 3, 1, {{"min.insync.replicas", "2"}});
  });
  for (const bool is_leader : {true, false}) {
    SCOPED_TRACE(is_leader ? "the leader's disk" : "a follower's disk");
    int32_t full_broker = -1;
    cluster.run_client([&](Cluster& client) -> task<void> {
      co_await wait_for_isr(client, 3);
      full_broker = co_await leader_of(client);
    });
    if (!is_leader) full_broker = full_broker % 3 + 1;
    runtime::simulated::Disk& disk = cluster.machine(full_broker).disk;
    disk.capacity_bytes = disk.used_bytes() + 20'000;  // less free space than the node's disk reserve
    cluster.world.run_for(4 * TestCluster::second_us);
    cluster.run_client([&](Cluster& client) -> task<void> {
      const int64_t start_us = cluster.world.now_us();
      co_await produce(client, 0, 1, sent);
      EXPECT_LT(cluster.world.now_us() - start_us, 3 * TestCluster::second_us);
      EXPECT_NE(co_await leader_of(client), full_broker);
      co_await produce(client, 1, 399, sent);
    });
    EXPECT_GT(disk.free_bytes(), 5'000U) << "replication used the node's reserved space";
    disk.capacity_bytes = UINT64_MAX;
  }
  cluster.run_client([&](Cluster& client) -> task<void> { co_await wait_for_isr(client, 3); });
  EXPECT_EQ(sent.acknowledged.size(), 800U);
}

// Creates a topic with three replicas and min.insync.replicas=2. Returns the leader.
int32_t create_durable_topic(TestCluster& cluster) {
  int32_t leader = -1;
  cluster.run_client([&](Cluster& client) -> task<void> {
    co_await create_orders_topic(client, 3, 1, {{"min.insync.replicas", "2"}});
    leader = co_await leader_of(client);
  });
  return leader;
}

TEST(Cluster, no_acknowledged_record_is_lost_when_leaders_crash) {
  TestCluster cluster(3);
  ASSERT_TRUE(cluster.run_until_ready());
  ProduceResults sent;
  int32_t leader = create_durable_topic(cluster);
  for (int round = 0; round < 3; ++round) {
    bool done = false;
    cluster.spawn_client([&, round](Cluster& client) -> task<void> {
      co_await produce(client, round * 50, 50, sent, 100);
      done = true;
    });
    cluster.world.run_for(TestCluster::second_us);
    cluster.kill(leader);
    ASSERT_TRUE(cluster.world.run_until([&] { return done; }, 120 * TestCluster::second_us));
    cluster.start(leader);
    ASSERT_TRUE(cluster.run_until_ready());
    cluster.run_client([&](Cluster& client) -> task<void> {
      co_await wait_for_isr(client, 3);
      leader = co_await leader_of(client);
    });
  }
  EXPECT_EQ(sent.failures, 0);
  cluster.run_client([&](Cluster& client) -> task<void> {
    EXPECT_EQ(co_await read_all(client, sent.acknowledged.size()), sent.acknowledged);
  });
}

constexpr auto first_segment = "/data/orders-0/00000000000000000000.log";

runtime::simulated::InodePtr first_segment_of(TestCluster& cluster, int broker) {
  runtime::simulated::InodePtr file;
  MOLDAU_ASSERT(cluster.machine(broker).disk.find(first_segment, file) == 0);
  return file;
}

// Writes ten records to two brokers, either of which is electable after both go down. Returns the leader.
int32_t write_to_both(TestCluster& cluster, ProduceResults& sent) {
  int32_t leader = -1;
  cluster.run_client([&](Cluster& client) -> task<void> {
    co_await create_orders_topic(client, 2, 1, {{"min.insync.replicas", "2"}});
    co_await produce(client, 0, 10, sent);
    leader = co_await leader_of(client);
  });
  EXPECT_EQ(sent.acknowledged.size(), 10U);
  return leader;
}

// Waits until the controller has fenced both brokers. Then restarts `stale_broker`, which lost records, before the
// other broker, to give the stale broker the best chance of being elected.
void expect_no_loss_if_restarted_first(TestCluster& cluster, int32_t stale_broker, const ProduceResults& sent,
                                       int64_t head_start_s = 10) {
  cluster.world.run_for(15 * TestCluster::second_us);
  cluster.start(stale_broker);
  cluster.world.run_for(head_start_s * TestCluster::second_us);
  cluster.start(3 - stale_broker);
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.run_client([&](Cluster& client) -> task<void> {
    co_await wait_for_isr(client, 2);
    EXPECT_EQ(co_await read_all(client, sent.acknowledged.size()), sent.acknowledged);
  });
}

// KIP-966: the controller waits for the last known leader.
TEST(Cluster, a_broker_that_lost_unflushed_records_is_not_elected) {
  TestCluster cluster(2);
  ASSERT_TRUE(cluster.run_until_ready());
  ProduceResults sent;
  const int32_t leader = write_to_both(cluster, sent);
  const int32_t follower = 3 - leader;
  cluster.world.crash(cluster.machine(follower));
  const auto file = first_segment_of(cluster, follower);
  file->cached = file->durable = {};  // no data survived the power loss
  file->min_size_bytes = 0;
  // The seal would also reveal the data loss.
  ASSERT_EQ(cluster.machine(follower).disk.remove("/data/.moldau_seal"), 0);
  cluster.world.run_for(15 * TestCluster::second_us);
  cluster.kill(leader);
  expect_no_loss_if_restarted_first(cluster, follower, sent, 40);  // longer than the log comparison timeout
}

TEST(Cluster, a_broker_that_lost_power_is_no_longer_eligible) {
  TestCluster cluster(2);
  ASSERT_TRUE(cluster.run_until_ready());
  ProduceResults sent;
  const int32_t leader = write_to_both(cluster, sent);
  const int32_t follower = 3 - leader;
  for (const int32_t id : {follower, leader}) {
    cluster.world.crash(cluster.machine(id));
    cluster.world.run_for(15 * TestCluster::second_us);
  }
  cluster.start(follower);
  const Node* node = nullptr;
  ASSERT_TRUE(
      cluster.world.run_until([&] { return (node = cluster.starting_node(follower)); }, TestCluster::second_us));
  cluster.world.run_for(5 * TestCluster::second_us);
  const metadata::MetadataImagePtr image = node->image();
  EXPECT_THAT(image->find_topic("orders")->partitions.at(0).eligible_leader_replicas, testing::ElementsAre(leader));
}

TEST(Cluster, with_durable_acks_replica_truncated_by_recovery_catches_up_before_leading) {
  TestCluster cluster(2, 1, "moldau.durable.acks=true\n");
  ASSERT_TRUE(cluster.run_until_ready());
  ProduceResults sent;
  const int32_t leader = write_to_both(cluster, sent);
  for (const int id : {1, 2}) cluster.world.crash(cluster.machine(id));
  // Without the journal, corruption in the last batch looks like a write torn by the power loss.
  ASSERT_EQ(cluster.machine(leader).disk.remove("/data/moldau.journal"), 0);
  cluster.machine(leader).disk.flip_bit(first_segment, first_segment_of(cluster, leader)->durable.size() - 2, 0);
  expect_no_loss_if_restarted_first(cluster, leader, sent);
}

// Only the comparison with the other replica reveals this loss.
TEST(Cluster, replica_that_lost_records_without_a_trace_catches_up_before_leading) {
  TestCluster cluster(2);
  ASSERT_TRUE(cluster.run_until_ready());
  ProduceResults sent;
  const int32_t leader = write_to_both(cluster, sent);
  runtime::simulated::InodePtr trace;
  ASSERT_EQ(cluster.machine(leader).disk.find("/data/orders-0/moldau.end", trace), 0);
  const auto segment = first_segment_of(cluster, leader);
  const std::array older{std::pair(segment, segment->cached), std::pair(trace, trace->cached)};
  cluster.run_client([&](Cluster& client) -> task<void> { co_await produce(client, 10, 1, sent); });
  for (const int id : {1, 2}) cluster.kill(id);
  for (const auto& [file, bytes] : older) {
    runtime::simulated::Disk::sync(*file);
    file->cached = file->durable = bytes;
    file->min_size_bytes = bytes.size();
  }
  expect_no_loss_if_restarted_first(cluster, leader, sent);
}

// Unsynced data may survive a power loss, so this test inspects stable storage directly.
TEST(Cluster, with_durable_acks_follower_acknowledges_only_synced_records) {
  TestCluster cluster(2, 1, "moldau.durable.acks=true\n");
  ASSERT_TRUE(cluster.run_until_ready());
  ProduceResults sent;
  const int32_t leader = write_to_both(cluster, sent);
  const int32_t follower = 3 - leader;
  cluster.machine(follower).disk_faults = {.deferred = 1, .slow = 1};
  cluster.spawn_client([&](Cluster& client) -> task<void> { co_await produce(client, 10, 1, sent); });
  ASSERT_TRUE(cluster.world.run_until([&] { return sent.acknowledged.size() == 11; }, 10 * TestCluster::second_us));
  const Bytes& written = first_segment_of(cluster, leader)->cached;
  const auto has_last_batch = [last = as_text(written).substr(written.size() - 40)](const auto& file) {
    return as_text(file->durable).contains(last);
  };
  EXPECT_TRUE(std::ranges::any_of(cluster.machine(follower).disk.all_files(), has_last_batch));
}

TEST(Cluster, a_controlled_shutdown_moves_leadership_first) {
  TestCluster cluster(3);
  ASSERT_TRUE(cluster.run_until_ready());
  ProduceResults sent;
  bool done = false;
  int32_t leader = -1;
  cluster.run_client([&](Cluster& client) -> task<void> {
    co_await create_orders_topic(client, 3);
    co_await produce(client, 0, 1, sent);
    leader = co_await leader_of(client);
  });
  cluster.spawn_client([&](Cluster& client) -> task<void> {
    co_await produce(client, 1, 50, sent, 50);
    done = true;
  });
  cluster.world.run_for(TestCluster::second_us / 2);
  cluster.request_stop(leader);
  ASSERT_TRUE(
      cluster.world.run_until([&] { return !cluster.machine(leader).is_running(); }, 20 * TestCluster::second_us));
  ASSERT_TRUE(cluster.world.run_until([&] { return done; }, 60 * TestCluster::second_us));
  EXPECT_EQ(sent.failures, 0);
  cluster.run_client([&](Cluster& client) -> task<void> {
    EXPECT_NE(co_await leader_of(client), leader);
    EXPECT_EQ(co_await read_all(client, sent.acknowledged.size()), sent.acknowledged);
  });
}

// Without the clean shutdown marker, the controller would no longer elect the broker, which may be the only replica
// with all records.
TEST(InterruptedStart, keeps_clean_shutdown_marker_with_new_broker_epoch) {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    TestCluster cluster(1, seed);
    const auto stop = [&cluster] {
      cluster.request_stop(1);
      return cluster.world.run_until([&] { return !cluster.machine(1).is_running(); }, 60 * TestCluster::second_us);
    };
    ASSERT_TRUE(cluster.run_until_ready());
    ASSERT_TRUE(stop());
    cluster.start(1);
    int64_t epoch = -1;
    const auto has_registered = [&] {
      if (Node* node = cluster.starting_node(1)) epoch = node->broker().replicas.broker_epoch;
      return epoch >= 0;
    };
    ASSERT_TRUE(cluster.world.run_until(has_registered, 60 * TestCluster::second_us));
    // The broker waits for its registration to appear in the metadata.
    cluster.world.pause(cluster.machine(TestCluster::controller_id), 3 * TestCluster::second_us);
    cluster.starting_node(1)->abort_startup();
    ASSERT_TRUE(stop());
    runtime::simulated::InodePtr marker;
    ASSERT_EQ(cluster.machine(1).disk.find("/data/.kafka_cleanshutdown", marker), 0) << "seed " << seed;
    EXPECT_THAT(as_text(marker->cached), testing::HasSubstr(fmt::format("\"brokerEpoch\":{}}}", epoch)));
  }
}

struct EndOffsetResult {
  std::optional<protocol::ListOffsetsResponse::ListOffsetsPartitionResponse> response;
};

task<void> request_end_offset(runtime::Environment& environment, int32_t broker, EndOffsetResult& outcome) {
  protocol::ListOffsetsRequest request;
  request.replica_id = -1;
  auto& topic_request = request.topics.emplace_back();
  topic_request.name = topic;
  topic_request.partitions.emplace_back().timestamp = client::latest_offset;
  runtime::Scope reader;
  const auto connection = co_await client::BrokerConnection::open(
      environment, reader, {fmt::format("10.0.0.{}", broker), 9092}, {.request_timeout_ms = 60'000});
  if (connection) {
    const auto response = co_await (*connection)->call<protocol::ListOffsetsResponse>(request);
    if (response) outcome.response = response->message.topics.at(0).partitions.at(0);
    (*connection)->close();
  }
  co_await reader.join();
}

// Messages that were sent before the process paused, and are read after it resumes, do not prove that the broker is
// still the leader.
TEST(Cluster, paused_leader_serves_no_stale_offsets_after_resuming) {
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    SCOPED_TRACE(seed);
    TestCluster cluster(3, seed);
    ASSERT_TRUE(cluster.run_until_ready());
    ProduceResults sent;
    const int32_t leader = create_durable_topic(cluster);
    cluster.spawn_client([&](Cluster& client) -> task<void> { co_await produce(client, 0, 10'000, sent, 5); });
    cluster.world.run_for(TestCluster::second_us);
    cluster.world.pause(cluster.machine(leader), 20 * TestCluster::second_us);
    cluster.world.run_for(18 * TestCluster::second_us);
    const auto acknowledged = static_cast<int64_t>(sent.acknowledged.size());
    EndOffsetResult outcome;
    cluster.world.boot(cluster.world.add_node("10.0.8.1"), [&](runtime::Environment& environment) {
      return request_end_offset(environment, leader, outcome);
    });
    ASSERT_TRUE(cluster.world.run_until([&] { return outcome.response.has_value(); }, 10 * TestCluster::second_us));
    if (outcome.response->error_code == protocol::ErrorCode::none) EXPECT_GE(outcome.response->offset, acknowledged);
  }
}

TEST(Cluster, metadata_may_change_during_broker_shutdown) {
  TestCluster cluster(2);
  ASSERT_TRUE(cluster.run_until_ready());
  ProduceResults sent;
  cluster.run_client([&](Cluster& client) -> task<void> {
    co_await create_orders_topic(client, 2, 10);
    for (int32_t partition = 0; partition < 10; ++partition) co_await produce(client, 0, 1, sent, 0, partition);
    for (int i = 0; i < 30; ++i)
      EXPECT_TRUE(co_await client::create_topic(
          client, {.name = fmt::format("t-{}", i), .partitions = 10, .replication_factor = 2}));
  });
  int deleted = 0;
  cluster.spawn_client([&](Cluster& client) -> task<void> {
    for (; deleted < 30; ++deleted) {
      EXPECT_TRUE(co_await client::delete_topic(client, fmt::format("t-{}", deleted)));
      co_await runtime::sleep_ms(3);
    }
  });
  ASSERT_TRUE(cluster.world.run_until([&] { return deleted > 0; }, TestCluster::second_us));
  cluster.request_stop(1);
  ASSERT_TRUE(cluster.world.run_until([&] { return !cluster.machine(1).is_running(); }, 10 * TestCluster::second_us));
  ASSERT_TRUE(cluster.world.run_until([&] { return deleted == 30; }, 60 * TestCluster::second_us));
}

TEST(Cluster, brokers_survive_controller_restart) {
  TestCluster cluster(2);
  ASSERT_TRUE(cluster.run_until_ready());
  ProduceResults sent;
  cluster.run_client([&](Cluster& client) -> task<void> {
    co_await create_orders_topic(client, 2);
    // Both brokers allocate a producer ID block.
    for (int i = 0; i < 4; ++i) co_await produce(client, i, 1, sent);
  });
  cluster.kill(TestCluster::controller_id);
  cluster.run_client([&](Cluster& client) -> task<void> { co_await produce(client, 4, 5, sent); });
  EXPECT_EQ(sent.failures, 0) << "no controller is needed to produce";
  cluster.start_controller();
  cluster.run_client([&](Cluster& client) -> task<void> {
    const auto created =
        co_await client::create_topic(client, {.name = "later", .partitions = 3, .replication_factor = 2});
    EXPECT_TRUE(created) << created.error().to_string();
  });
}

TEST(Cluster, brokers_keep_running_when_controller_returns_with_different_cluster_id) {
  TestCluster cluster(2);
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.world.replace_disk(cluster.machine(TestCluster::controller_id));
  cluster.start_controller();
  cluster.world.run_for(30 * TestCluster::second_us);
  for (const int id : {1, 2}) EXPECT_TRUE(cluster.machine(id).is_running()) << "broker " << id;
}

}  // namespace
}  // namespace moldau::server
