// Clients with quotas, in simulated time: a single node and a cluster, with connections on several shards (KIP-13).
#include <gmock/gmock.h>

#include "client/admin/quotas.h"
#include "client/admin/topics.h"
#include "client/fetcher.h"
#include "client/producer.h"
#include "protocol/batch_builder.h"
#include "protocol/messages/alter_client_quotas_request.h"
#include "protocol/messages/alter_client_quotas_response.h"
#include "protocol/messages/create_topics_request.h"
#include "protocol/messages/create_topics_response.h"
#include "protocol/messages/fetch_request.h"
#include "protocol/messages/fetch_response.h"
#include "protocol/messages/produce_request.h"
#include "protocol/messages/produce_response.h"
#include "server/cluster_for_test.h"
#include "server/node_for_test.h"

namespace moldau::server {
namespace {

using client::Cluster;
using runtime::task;

constexpr double limit_bytes_per_s = 1'000'000;
constexpr size_t record_bytes = 50'000;
constexpr int64_t burst_s = 2;
constexpr int64_t measured_s = 20;
const std::string quota_window_config = "quota.window.num=3\n";

task<void> create_quota_topic(Cluster& cluster, int32_t partitions) {
  const auto created = co_await client::create_topic(cluster, {.name = "t", .partitions = partitions});
  EXPECT_TRUE(created) << created.error().to_string();
  co_await runtime::sleep_ms(500);  // wait until all brokers have the topic
}

task<void> set_quota(Cluster& cluster, std::string key, double value) {
  const auto set =
      co_await client::alter_client_quotas(cluster, {{"client-id", std::nullopt}}, {{std::move(key), value}});
  EXPECT_TRUE(set) << set.error().to_string();
  co_await runtime::sleep_ms(500);
}

int64_t now_ms() { return runtime::Shard::current().now_ms(); }

// Produces as fast as the quota allows. Adds the bytes acknowledged within `duration_s` to `bytes`.
task<void> flood(Cluster& cluster, int32_t partition, int64_t duration_s, uint64_t& bytes) {
  client::Producer producer(cluster, {.batch_max_bytes = record_bytes, .buffer_max_bytes = 5 * record_bytes});
  const int64_t end_ms = now_ms() + duration_s * 1000;
  while (now_ms() < end_ms) {
    const auto queued =
        co_await producer.send({.topic = "t", .partition = partition, .value = Bytes(record_bytes)},
                               [&bytes, end_ms](const client::client_result<client::RecordMetadata>& delivery) {
                                 EXPECT_TRUE(delivery) << delivery.error().to_string();
                                 if (delivery && now_ms() < end_ms) bytes += record_bytes;
                               });
    EXPECT_TRUE(queued) << queued.error().to_string();
  }
  co_await producer.close();
}

// The byte rate, excluding the initial burst.
double rate_of(uint64_t bytes, double limit) {
  return (static_cast<double>(bytes) - limit * burst_s) / static_cast<double>(measured_s);
}

// Two processes with the same client id, whose connections live on different shards.
TEST(ClientQuotas, connections_of_one_client_share_its_rate) {
  TestCluster world(1, 1, quota_window_config);
  ASSERT_TRUE(world.run_until_ready());
  uint64_t bytes = 0;
  bool has_ended = false;
  world.run_client([&](Cluster& cluster) -> task<void> {
    co_await create_quota_topic(cluster, 2);
    co_await set_quota(cluster, "producer_byte_rate", limit_bytes_per_s);
    world.spawn_client([&](Cluster& other) -> task<void> {
      co_await flood(other, 1, measured_s, bytes);
      has_ended = true;
    });
    co_await flood(cluster, 0, measured_s, bytes);
    while (!has_ended) co_await runtime::sleep_ms(100);
  });
  EXPECT_NEAR(rate_of(bytes, limit_bytes_per_s), limit_bytes_per_s, limit_bytes_per_s / 10);
}

TEST(ClientQuotas, quota_applies_per_broker) {
  TestCluster world(2, 1, quota_window_config);
  ASSERT_TRUE(world.run_until_ready());
  world.run_client([](Cluster& cluster) -> task<void> {
    co_await create_quota_topic(cluster, 2);
    co_await set_quota(cluster, "producer_byte_rate", limit_bytes_per_s);
    uint64_t bytes = 0;
    runtime::Scope producers;
    producers.spawn(flood(cluster, 0, measured_s, bytes));
    producers.spawn(flood(cluster, 1, measured_s, bytes));
    co_await producers.join();
    EXPECT_NEAR(rate_of(bytes, 2 * limit_bytes_per_s), 2 * limit_bytes_per_s, limit_bytes_per_s / 5);
  });
}

TEST(ClientQuotas, consumer_is_throttled_to_its_quota) {
  TestCluster world(1, 1, quota_window_config);
  ASSERT_TRUE(world.run_until_ready());
  world.run_client([](Cluster& cluster) -> task<void> {
    co_await create_quota_topic(cluster, 1);
    uint64_t written = 0;
    co_await flood(cluster, 0, 2, written);
    co_await set_quota(cluster, "consumer_byte_rate", limit_bytes_per_s);
    uint64_t read = 0;
    client::Fetcher fetcher(cluster, {});
    for (const int64_t end_ms = now_ms() + measured_s * 1000; now_ms() < end_ms;) {
      if (fetcher.positions().empty() || fetcher.positions().begin()->second * int64_t{record_bytes} > 5'000'000)
        fetcher.assign({"t", 0}, 0);
      const auto polled = co_await fetcher.poll(200);
      if (!polled || now_ms() >= end_ms) continue;
      for (const auto& fetched : *polled) read += fetched.records.size() * record_bytes;
    }
    EXPECT_GT(written, 6'000'000U);
    EXPECT_NEAR(rate_of(read, limit_bytes_per_s), limit_bytes_per_s, limit_bytes_per_s / 10);
  });
}

TEST(ClientQuotas, replication_is_exempt) {
  TestCluster world(2, 1, quota_window_config);
  ASSERT_TRUE(world.run_until_ready());
  world.run_client([](Cluster& cluster) -> task<void> {
    const auto created = co_await client::create_topic(cluster, {.name = "t", .replication_factor = 2});
    EXPECT_TRUE(created) << created.error().to_string();
    co_await set_quota(cluster, "consumer_byte_rate", 1000);
    uint64_t bytes = 0;
    co_await flood(cluster, 0, 5, bytes);  // acknowledged by both replicas
    EXPECT_GT(bytes, 5'000'000U);
  });
}

// Controller mutation quotas (KIP-599).
TEST(ClientQuotas, mutation_quota_violator_is_served_after_throttle_time) {
  TestCluster world(1);
  world.world.wire().faults.slow = 0;
  ASSERT_TRUE(world.run_until_ready());
  world.run_client([](Cluster& cluster) -> task<void> {
    co_await set_quota(cluster, "controller_mutation_rate", 1);
    co_await create_quota_topic(cluster, 16);  // five partitions more than the burst allows
    protocol::CreateTopicsRequest request;
    request.topics.push_back({.name = "next", .num_partitions = 1, .replication_factor = 1});
    const auto rejected = co_await cluster.call_any<protocol::CreateTopicsResponse>(request);
    const int64_t rejected_ms = now_ms();
    EXPECT_EQ(rejected->message.topics.at(0).error_code, protocol::ErrorCode::throttling_quota_exceeded);
    const int32_t throttle_ms = rejected->message.throttle_time_ms;
    EXPECT_NEAR(throttle_ms, 4'500, 500);
    co_await runtime::sleep_ms(throttle_ms);
    const auto served = co_await cluster.call_any<protocol::CreateTopicsResponse>(request);
    EXPECT_EQ(served->message.topics.at(0).error_code, protocol::ErrorCode::none);
    EXPECT_LT(now_ms() - rejected_ms, throttle_ms + 500);
  });
}

task<void> limit_producers(TestBroker& broker) {
  protocol::AlterClientQuotasRequest request;
  auto& entry = request.entries.emplace_back();
  entry.entity.push_back({.entity_type = "user", .entity_name = std::nullopt});
  entry.ops.push_back({.key = "producer_byte_rate", .value = 1, .remove = false});
  const auto response = co_await broker.send<protocol::AlterClientQuotasResponse>(request);
  EXPECT_EQ(response.entries.at(0).error_code, protocol::ErrorCode::none);
}

task<int32_t> throttle_time_of_producer(TestBroker& broker) {
  protocol::BatchBuilder builder({});
  builder.append(1'750'000'000'000, std::nullopt, as_bytes("a record of more than ten bytes"));
  const Bytes batch = builder.finish();
  protocol::ProduceRequest request;
  request.acks = -1;
  request.timeout_ms = 1000;
  auto& topic = request.topic_data.emplace_back();
  topic.name = "t";
  topic.partition_data.emplace_back().records = protocol::Records(batch);
  const auto response = co_await broker.send<protocol::ProduceResponse>(request, 11);
  EXPECT_EQ(response.responses.at(0).partition_responses.at(0).error_code, protocol::ErrorCode::none);
  co_return response.throttle_time_ms;
}

// Without an authorizer, any client can send a replica fetch.
TEST(ClientQuotas, client_posing_as_broker_is_still_throttled) {
  with_broker([](TestBroker& broker) -> task<void> {
    protocol::CreateTopicsRequest create_request;
    auto& topic = create_request.topics.emplace_back();
    topic.name = "t";
    topic.num_partitions = 1;
    topic.replication_factor = 1;
    (void)co_await broker.send<protocol::CreateTopicsResponse>(create_request);
    co_await limit_producers(broker);
    for (const int32_t replica_id : {1, 2}) {
      protocol::FetchRequest fetch;
      fetch.replica_state.replica_id = replica_id;
      (void)co_await broker.send<protocol::FetchResponse>(fetch);
      EXPECT_GT(co_await throttle_time_of_producer(broker), 0);
    }
  });
}

}  // namespace
}  // namespace moldau::server
