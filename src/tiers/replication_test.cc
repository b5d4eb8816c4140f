// New replicas, leader changes, and the loss of local state, on simulated clusters with a store.
#include "client/admin/log_directories.h"
#include "client/transactional_producer.h"
#include "protocol/batch_builder.h"
#include "protocol/messages/produce_request.h"
#include "tiers/catalog/metadata_records.h"
#include "tiers/cluster_for_test.h"

namespace moldau::tiers::test {
namespace {

using ::testing::ElementsAre;

constexpr int64_t a_second_us = TieredCluster::second_us;

// Sends the first batch of an idempotent producer, and returns its offset.
int64_t send_idempotent_batch(TieredCluster& cluster) {
  int64_t offset = -1;
  cluster.run_client([&](Cluster& client) -> task<void> {
    protocol::BatchBuilder builder(
        {.producer_id = ProducerId(4242), .producer_epoch = ProducerEpoch(0), .base_sequence = 0});
    builder.append(client.environment().wall_clock_ms(), std::nullopt, as_bytes("once"));
    const Bytes batch = builder.finish();
    protocol::ProduceRequest request{.acks = -1, .timeout_ms = 5000};
    request.topic_data.push_back(
        {.name = topic, .partition_data = {{.index = 0, .records = protocol::Records(batch)}}});
    const auto leader = co_await client.broker(co_await server::leader_of(client));
    co_await runtime::sleep_ms(100);  // the metadata names a leader before that has taken its role
    const auto response = co_await (*leader)->call<protocol::ProduceResponse>(std::move(request), 0, 12);
    offset = response->message.responses.at(0).partition_responses.at(0).base_offset;
  });
  cluster.acknowledged[offset] = "once";
  return offset;
}

TEST(NewReplicas, copy_only_the_tail_and_take_epochs_and_producers_from_the_store) {
  TieredCluster cluster(3, 2);
  ASSERT_EQ(send_idempotent_batch(cluster), 0);
  cluster.write(50);
  cluster.assign({2, 1});
  cluster.write(50);
  ASSERT_TRUE(cluster.offload(1) && cluster.offload(2));
  cluster.write(1);
  const auto epochs_on = [&](int broker) {
    runtime::simulated::InodePtr file;
    EXPECT_EQ(cluster.machine(broker).disk.find("/data/orders-0/leader-epoch-checkpoint", file), 0);
    return std::string(as_text(file->cached));
  };
  EXPECT_EQ(epochs_on(1), epochs_on(2));
  cluster.alter({{"local.retention.bytes", "-2"}});
  cluster.assign({2, 3});
  EXPECT_EQ(cluster.local_segments(3), cluster.local_segments(2));
  EXPECT_EQ(epochs_on(3), epochs_on(2));
  cluster.assign({3});
  cluster.restart(3);
  EXPECT_EQ(send_idempotent_batch(cluster), 0);
  EXPECT_EQ(cluster.consume().records, cluster.acknowledged);
}

TEST(NewReplicas, can_skip_everything_that_is_uploaded) {
  TieredCluster cluster(2, 1, {{"local.retention.bytes", "9000"}}, "follower.fetch.last.tiered.offset.enable=true\n");
  cluster.write(200);
  cluster.world.run_for(5 * a_second_us);  // local retention does not wait for the upload of the segments that it keeps
  ASSERT_TRUE(cluster.eventually([&] { return cluster.local_segments(1).size() == 3; }));
  cluster.assign({1, 2});
  EXPECT_THAT(cluster.local_segments(2), ElementsAre(cluster.local_segments(1).back()));
}

TEST(NewReplicas, learn_of_a_transaction_that_began_in_remote_segments) {
  TieredCluster cluster(2, 1);
  cluster.run_client([&](Cluster& client) -> task<void> {
    client::TransactionalProducer producer(client, {.transactional_id = "writer"});
    EXPECT_TRUE(co_await producer.init());
    producer.begin();
    EXPECT_TRUE(co_await producer.send({.topic = topic, .partition = 0, .value = to_bytes("aborted")}));
    EXPECT_TRUE(co_await producer.flush());
    server::ProduceResults sent;
    co_await server::produce(client, 0, 60, sent);
    cluster.acknowledged = sent.acknowledged;
    EXPECT_TRUE(co_await producer.abort());
    co_await producer.close();
  });
  ASSERT_TRUE(cluster.offload());
  cluster.assign({2});
  EXPECT_EQ(cluster.consume(0, 30'000, {.isolation = client::Isolation::read_committed}).records, cluster.acknowledged);
}

TEST(NewReplicas, catch_up_with_a_leader_that_deletes_a_segment_every_second) {
  TieredCluster cluster(2, 1);
  cluster.write(50);
  ASSERT_TRUE(cluster.offload());
  cluster.bucket.faults.is_down = true;  // so that the backoff grows
  cluster.world.after(5 * a_second_us, [&] { cluster.bucket.faults.is_down = false; });
  server::ProduceResults sent;
  cluster.spawn_client([&](Cluster& client) { return server::produce(client, 0, 100'000, sent, 5); });
  const int64_t start_us = cluster.world.now_us();
  cluster.assign({1, 2});
  EXPECT_LT(cluster.world.now_us() - start_us, 8 * a_second_us);
}

TEST(NewReplicas, wait_for_a_store_that_is_down) {
  TieredCluster cluster(2, 1);
  cluster.write(100);
  ASSERT_TRUE(cluster.offload());
  cluster.bucket.faults.is_down = true;
  cluster.world.after(20 * a_second_us, [&] { cluster.bucket.faults.is_down = false; });
  cluster.assign({2});
  EXPECT_FALSE(cluster.bucket.faults.is_down);
  EXPECT_EQ(cluster.consume().records, cluster.acknowledged);
}

// Broker 1 uploads records that broker 2 never gets, and dies. Broker 2 is elected.
void elect_uncleanly(TieredCluster& cluster) {
  cluster.write(50);
  ASSERT_TRUE(cluster.offload(2));
  cluster.shut_down(2);
  const Records kept = cluster.acknowledged;
  cluster.write(100);
  ASSERT_TRUE(cluster.offload(1));
  cluster.kill(1);
  cluster.start(2);
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.acknowledged = kept;
}

TEST(UncleanElection, segments_of_the_truncated_history_are_never_served) {
  TieredCluster cluster(3, 2, {{"unclean.leader.election.enable", "true"}});
  elect_uncleanly(cluster);
  cluster.write(60);
  ASSERT_TRUE(cluster.offload(2));
  EXPECT_EQ(cluster.consume().records, cluster.acknowledged);
  cluster.alter({{"local.retention.bytes", "-2"}});
  const uint64_t earlier_gets = cluster.bucket.counts.gets;
  cluster.assign({2, 3});
  EXPECT_EQ(cluster.bucket.counts.gets - earlier_gets, 2U) << "the new replica starts at the first attempt";
  cluster.assign({3});
  EXPECT_EQ(cluster.consume().records, cluster.acknowledged);
}

TEST(UncleanElection, a_replica_that_truncates_below_its_local_log_keeps_the_log_start) {
  TieredCluster cluster(3, 2, {{"unclean.leader.election.enable", "true"}});
  elect_uncleanly(cluster);
  cluster.write(5);
  cluster.start(1);
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.assign({1});
  EXPECT_EQ(cluster.consume().records, cluster.acknowledged);
}

TEST(DirectoryMoves, keep_the_log_start_and_the_remote_history) {
  TieredCluster cluster(1, 1, {}, "log.dirs=/a,/b\n");
  cluster.write(100);
  ASSERT_TRUE(cluster.offload());
  const auto is_in = [&](const std::string& directory) {
    return !cluster.machine(1).disk.files(directory + "/orders-0").empty();
  };
  const std::string target = is_in("/a") ? "/b" : "/a";
  cluster.run_client(
      [&](Cluster& client) -> task<void> { EXPECT_TRUE(co_await client::move_replica(client, topic, 0, target)); });
  ASSERT_TRUE(cluster.eventually([&] { return is_in(target); }));
  cluster.world.run_for(10 * a_second_us);
  cluster.restart(1, true);
  EXPECT_EQ(cluster.consume().records, cluster.acknowledged);
}

TEST(LostState, leader_epochs_are_recovered_from_the_remote_segments) {
  TieredCluster cluster;
  for (int i = 0; i < 2; ++i) {
    cluster.write(50);
    ASSERT_TRUE(cluster.offload());
    cluster.restart(1);
  }
  cluster.shut_down(1);
  ASSERT_EQ(cluster.machine(1).disk.remove("/data/orders-0/leader-epoch-checkpoint"), 0);
  cluster.bucket.faults.is_down = true;
  cluster.start(1);
  cluster.world.run_for(20 * a_second_us);
  EXPECT_EQ(cluster.list_offset(storage::earliest_timestamp), 0);
  cluster.bucket.faults.is_down = false;
  EXPECT_EQ(cluster.consume().records, cluster.acknowledged);
}

// Consumers may read from a follower (KIP-392).
TEST(LostState, a_follower_recovers_its_leader_epochs_too) {
  TieredCluster cluster(2, 2);
  cluster.write(50);
  ASSERT_TRUE(cluster.offload(2));
  const auto epochs = [&] {
    runtime::simulated::InodePtr file;
    const bool exists = cluster.machine(2).disk.find("/data/orders-0/leader-epoch-checkpoint", file) == 0;
    return exists ? std::string(as_text(file->cached)) : "";
  };
  const std::string before = epochs();
  cluster.shut_down(2);
  ASSERT_EQ(cluster.machine(2).disk.remove("/data/orders-0/leader-epoch-checkpoint"), 0);
  cluster.start(2);
  EXPECT_TRUE(cluster.eventually([&] { return epochs() == before; })) << epochs();
}

TEST(LostState, metadata_records_are_recovered_from_the_manifests) {
  TieredCluster cluster;
  cluster.write(100);
  ASSERT_TRUE(cluster.offload());
  cluster.run_client([&](Cluster& client) -> task<void> {
    EXPECT_TRUE(co_await client::delete_topic(client, std::string(remote_log_metadata_topic)));
    co_await runtime::sleep_ms(500);
  });
  const Consumed consumed = cluster.consume();
  EXPECT_EQ(consumed.records, cluster.acknowledged);
  EXPECT_FALSE(consumed.errors.contains(ErrorCode::offset_out_of_range));
}

// The marker of the last transaction was only in the local log.
TEST(LostState, an_upload_that_overtook_its_predecessor_does_not_count) {
  const std::string directory = "/data/orders-0";
  TieredCluster cluster;
  cluster.write(30);
  cluster.world.run_for(10 * a_second_us);  // for the upload, and a checkpoint
  const int64_t remote_end = cluster.local_segments(1).front();
  cluster.bucket.on_request = [&](objects::RequestKind, const std::string& key) -> std::optional<objects::Error> {
    if (key.ends_with(".log") && base_offset_of(key) == remote_end) return objects::Error{};
    return std::nullopt;
  };
  cluster.write(50);
  ASSERT_TRUE(cluster.world.run_until([&] { return cluster.keys(ObjectKind::manifest).size() > 1; }, 10 * a_second_us));
  cluster.kill(1);
  cluster.bucket.on_request = nullptr;
  runtime::simulated::Disk& disk = cluster.machine(1).disk;
  for (const std::string& path : disk.files(directory)) ASSERT_EQ(disk.remove(path), 0);
  ASSERT_EQ(disk.remove(directory), 0);
  cluster.start(1);
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.acknowledged.erase(cluster.acknowledged.lower_bound(remote_end), cluster.acknowledged.end());
  cluster.write(1);
  EXPECT_EQ(cluster.consume().records, cluster.acknowledged);
}

TEST(LostState, an_only_replica_that_lost_its_log_continues_after_the_remote_segments) {
  const std::string directory = "/data/orders-0";
  TieredCluster cluster;
  cluster.write(50);
  cluster.run_client([&](Cluster& client) -> task<void> {
    client::TransactionalProducer producer(client, {.transactional_id = "writer"});
    EXPECT_TRUE(co_await producer.init());
    producer.begin();
    for (size_t i = 0; i < 20; ++i) {
      EXPECT_TRUE(
          co_await producer.send({.topic = topic, .partition = 0, .value = to_bytes(TieredCluster::value_of(i))}));
      EXPECT_TRUE(co_await producer.flush());
    }
    EXPECT_TRUE(co_await producer.abort());
    co_await producer.close();
  });
  ASSERT_TRUE(cluster.offload());
  const int64_t remote_end = cluster.local_segments(1).front();
  cluster.shut_down(1);
  runtime::simulated::Disk& disk = cluster.machine(1).disk;
  for (const std::string& path : disk.files(directory)) ASSERT_EQ(disk.remove(path), 0);
  ASSERT_EQ(disk.remove(directory), 0);
  cluster.start(1);
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.write(1);
  EXPECT_EQ(cluster.acknowledged.rbegin()->first, remote_end + 1);
  EXPECT_EQ(cluster.consume(0, 30'000, {.isolation = client::Isolation::read_committed}).records, cluster.acknowledged);
}

TEST(MetadataTopic, consumers_are_told_to_wait_while_it_is_unavailable) {
  TieredCluster cluster(2, 1, {}, "rlmm.config.remote.log.metadata.topic.replication.factor=1\n");
  cluster.run_client([&](Cluster& client) -> task<void> {
    while (!co_await client.topic(std::string(remote_log_metadata_topic))) co_await runtime::sleep_ms(500);
    EXPECT_TRUE(co_await client::reassign(client, {{{std::string(remote_log_metadata_topic), 0}, std::vector{2}}}));
  });
  cluster.write(100);
  ASSERT_TRUE(cluster.offload());
  cluster.shut_down(2);
  cluster.restart(1);
  cluster.world.run_for(5 * a_second_us);
  EXPECT_THAT(cluster.consume(0, 20'000).errors, ElementsAre(ErrorCode::replica_not_available));
  cluster.start(2);
  EXPECT_EQ(cluster.consume().records, cluster.acknowledged);
}

// Only a leader writes lost records again from the manifests, so a follower depends on this.
TEST(MetadataTopic, corrupt_records_are_read_after_their_repair) {
  TieredCluster cluster(2, 1);
  cluster.write(100);
  ASSERT_TRUE(cluster.offload());
  cluster.bucket.on_request = [](objects::RequestKind kind, const std::string& key) -> std::optional<objects::Error> {
    if (kind == objects::RequestKind::list && key.starts_with("orders")) return objects::Error{.message = "no listing"};
    return std::nullopt;
  };
  cluster.shut_down(2);
  cluster.shut_down(1);
  cluster.machine(1).disk.flip_bit("/data/__remote_log_metadata-0/00000000000000000000.log", 100, 0);
  cluster.start(1);
  ASSERT_LT(cluster.consume().records.size(), cluster.acknowledged.size());
  cluster.start(2);
  EXPECT_EQ(cluster.consume().records, cluster.acknowledged);
}

TEST(MetadataTopic, stays_bounded_behind_a_segment_that_is_never_deleted) {
  TieredCluster cluster(1, 1, {}, "", {.max_dead_metadata_records = 40});
  cluster.write(30);
  ASSERT_TRUE(cluster.offload());
  int64_t retained = 0;
  cluster.run_client([&](Cluster& client) -> task<void> {
    Configs configs{{"remote.storage.enable", "true"},
                    {"internal.segment.bytes", "200"},
                    {"local.retention.bytes", "1"},
                    {"retention.bytes", "300"}};
    EXPECT_TRUE(
        co_await client::create_topic(client, {.name = "busy", .partitions = 1, .configs = std::move(configs)}));
    client::Producer producer(client, {.linger_ms = 0});
    for (size_t i = 0; i < 50; ++i) {
      EXPECT_TRUE(co_await producer.send({.topic = "busy", .value = to_bytes(TieredCluster::value_of(i))}));
      co_await runtime::sleep_ms(1000);
    }
    co_await producer.close();
    const client::TopicPartition partition{std::string(remote_log_metadata_topic), 0};
    const auto ends = co_await client::find_offsets(
        client, {{partition, client::earliest_offset}, {partition, client::latest_offset}});
    EXPECT_GT(ends->back().offset, 150);
    retained = ends->back().offset - ends->front().offset;
  });
  EXPECT_LT(retained, 70);
  cluster.bucket.on_request = [](objects::RequestKind kind, const std::string& key) {
    EXPECT_FALSE(kind == objects::RequestKind::list && key.starts_with("orders")) << "records were lost";
    return std::nullopt;
  };
  cluster.restart(1);
  EXPECT_EQ(cluster.consume().records, cluster.acknowledged);
}

TEST(ScheduleTopics, deliver_waiting_records_that_only_the_store_has) {
  TieredCluster cluster(2, 2, {{"moldau.durable.acks", "false"}});
  cluster.run_client([&](Cluster& client) -> task<void> {
    EXPECT_TRUE(co_await client::create_topic(client, {.name = "due", .partitions = 1, .replication_factor = 2}));
  });
  cluster.alter({{"moldau.schedule.target", "due"}, {"moldau.schedule.delay.ms", "60000"}});
  cluster.world.run_for(2 * a_second_us);
  cluster.write(100);
  ASSERT_TRUE(cluster.offload(2));
  EXPECT_EQ(cluster.local_segments(1).front(), 0) << "the leader keeps them";
  cluster.assign({2});
  cluster.world.run_for(70 * a_second_us);
  cluster.run_client([&](Cluster& client) -> task<void> {
    const auto end = co_await client::find_offsets(client, {{{"due", 0}, client::latest_offset}});
    EXPECT_EQ(end->front().offset, 100);
  });
}

}  // namespace
}  // namespace moldau::tiers::test
