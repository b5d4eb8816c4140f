// Replication throttling between two brokers, in simulated time (KIP-73). Leader and follower throttles behave the
// same.
#include "client/admin/reassignments.h"
#include "client/admin/topics.h"
#include "client/producer.h"
#include "protocol/messages/incremental_alter_configs_request.h"
#include "protocol/messages/incremental_alter_configs_response.h"
#include "server/cluster_for_test.h"

namespace moldau::server {
namespace {

using client::Cluster;
using runtime::task;

constexpr int64_t throttled_bytes_per_s = 100'000;
constexpr int64_t catch_up_s = 20;  // time to replicate the topic at that rate

// Creates topic "t" with a replication throttle. `side` is "leader" or "follower".
task<void> create_throttled_topic(Cluster& cluster, std::string side, int16_t replicas, int32_t partitions = 1) {
  EXPECT_TRUE(co_await client::create_topic(cluster, {.name = "t",
                                                      .partitions = partitions,
                                                      .replication_factor = replicas,
                                                      .configs = {{side + ".replication.throttled.replicas", "*"}}}));
  EXPECT_TRUE(co_await cluster.topic("t", true));
  for (const int32_t id : {1, 2}) {
    protocol::IncrementalAlterConfigsRequest request;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = 4;  // broker
    resource.resource_name = std::to_string(id);
    auto& config = resource.configs.emplace_back();
    config.name = side + ".replication.throttled.rate";
    config.value = std::to_string(throttled_bytes_per_s);
    const auto broker = co_await cluster.broker(id);
    const auto response = co_await (*broker)->call<protocol::IncrementalAlterConfigsResponse>(request);
    EXPECT_EQ(response->message.responses.at(0).error_code, protocol::ErrorCode::none);
  }
  co_await runtime::sleep_ms(1000);  // wait for both brokers to apply the throttle
}

// Produces with acks=all; each batch is half a second's worth at the throttled rate.
task<void> fill_throttled_topic(Cluster& cluster, int32_t partitions = 1) {
  client::Producer producer(cluster, {.linger_ms = 0});
  for (int i = 0; i < 2 * catch_up_s; ++i) {
    EXPECT_TRUE(co_await producer.send(
        {.topic = "t", .partition = i % partitions, .value = Bytes(throttled_bytes_per_s / 2)},
        [](const client::client_result<client::RecordMetadata>& delivery) { EXPECT_TRUE(delivery); }));
    co_await producer.flush();
  }
  co_await producer.close();
}

task<size_t> min_isr_size(Cluster& cluster) {
  const auto topics = co_await cluster.all_topics();
  if (!topics) co_return 0;
  size_t min_size = SIZE_MAX;
  for (const auto& partition : topics->at(0).partitions) min_size = std::min(min_size, partition.isr.size());
  co_return min_size;
}

TEST(ThrottledReplicas, in_sync_replicas_are_not_throttled) {
  for (const std::string side : {"leader", "follower"}) {
    TestCluster world(2);
    world.world.wire().faults.slow = 0;
    ASSERT_TRUE(world.run_until_ready());
    world.run_client([&](Cluster& cluster) -> task<void> {
      co_await create_throttled_topic(cluster, side, 2);
      const int64_t start_ms = runtime::Shard::current().now_ms();
      co_await fill_throttled_topic(cluster);
      EXPECT_LT(runtime::Shard::current().now_ms() - start_ms, 2'000) << side;
      EXPECT_EQ(co_await min_isr_size(cluster), 2U) << side;
    });
  }
}

TEST(ThrottledReplicas, new_replica_catches_up_at_throttled_rate) {
  for (const std::string side : {"leader", "follower"}) {
    TestCluster world(2, 1, "replica.fetch.max.bytes=60000\n");  // fetches are never split, so limit each to one batch
    ASSERT_TRUE(world.run_until_ready());
    world.run_client([&](Cluster& cluster) -> task<void> {
      co_await create_throttled_topic(cluster, side, 1);
      co_await fill_throttled_topic(cluster);
      const int64_t start_ms = runtime::Shard::current().now_ms();
      const auto errors = co_await client::reassign(cluster, {{{"t", 0}, std::vector<int32_t>{1, 2}}});
      EXPECT_TRUE(errors && errors->empty());
      while (co_await min_isr_size(cluster) < 2) co_await runtime::sleep_ms(100);
      EXPECT_NEAR(static_cast<double>(runtime::Shard::current().now_ms() - start_ms), catch_up_s * 1000, 5'000) << side;
    });
  }
}

TEST(ThrottledReplicas, records_omitted_from_a_response_do_not_count_against_the_throttle) {
  // A sleeping follower would fetch its first records twice.
  TestCluster world(2, 1, "replica.fetch.response.max.bytes=1\nmoldau.partition.sleep.ms=-1\n");
  ASSERT_TRUE(world.run_until_ready());
  world.run_client([&](Cluster& cluster) -> task<void> {
    constexpr int32_t partitions = 4;  // enough to cover both shards
    co_await create_throttled_topic(cluster, "leader", 1, partitions);
    for (int32_t i = 0; i < partitions; ++i)
      EXPECT_TRUE(co_await client::reassign(cluster, {{{"t", i}, std::vector{1}}}));
    co_await runtime::sleep_ms(5000);
    co_await fill_throttled_topic(cluster, partitions);
    const int64_t start_ms = runtime::Shard::current().now_ms();
    for (int32_t i = 0; i < partitions; ++i)
      EXPECT_TRUE(co_await client::reassign(cluster, {{{"t", i}, std::vector{1, 2}}}));
    while (co_await min_isr_size(cluster) < 2) co_await runtime::sleep_ms(100);
    EXPECT_LT(runtime::Shard::current().now_ms() - start_ms, catch_up_s * 1000);
  });
}

}  // namespace
}  // namespace moldau::server
