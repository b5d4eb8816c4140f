// Groups whose coordinator moves from broker to broker.
#include "client/admin/topics.h"
#include "client/groups/groups.h"
#include "protocol/messages/offset_fetch_request.h"
#include "protocol/messages/offset_fetch_response.h"
#include "server/cluster_for_test.h"

namespace moldau::server {
namespace {

using client::Cluster;
using protocol::ErrorCode;
using runtime::task;

constexpr auto input_topic = "orders";
constexpr auto group = "g";

task<void> create_input_topic(Cluster& cluster) {
  const auto created =
      co_await client::create_topic(cluster, {.name = input_topic, .partitions = 1, .replication_factor = 3});
  EXPECT_TRUE(created) << created.error().to_string();
  co_await runtime::sleep_ms(500);  // brokers learn of the topic after the controller responds
}

task<void> commit(Cluster& cluster, int64_t offset) {
  std::vector<client::CommittedOffset> offsets{{.partition = {input_topic, 0}, .offset = offset}};
  const auto committed = co_await client::commit_offsets(cluster, group, std::move(offsets));
  EXPECT_TRUE(committed) << committed.error().to_string();
}

task<void> expect_committed(Cluster& cluster, int64_t offset) {
  const auto offsets = co_await client::committed_offsets(cluster, group);
  EXPECT_TRUE(offsets) << offsets.error().to_string();
  EXPECT_EQ(offsets && !offsets->empty() ? offsets->front().offset : -1, offset);
}

// The coordinator's broker ID, which is the last octet of its address.
task<int> coordinator(Cluster& cluster) {
  const auto broker = co_await cluster.group_coordinator(group);
  EXPECT_TRUE(broker) << broker.error().to_string();
  if (!broker) co_return 1;
  const std::string& address = (*broker)->address();
  co_return address.at(address.find(':') - 1) - '0';
}

// Sends one OffsetFetch to this broker, and returns the group's error.
task<ErrorCode> fetch_offsets(client::BrokerPtr broker, bool require_stable) {
  protocol::OffsetFetchRequest request;
  request.groups.emplace_back().group_id = group;
  request.groups.back().topics.reset();
  request.require_stable = require_stable;
  const auto response = co_await broker->call<protocol::OffsetFetchResponse>(std::move(request));
  co_return response ? response->message.groups.at(0).error_code : ErrorCode::network_exception;
}

// Its followers fetch from it until they learn of the election, so it goes on as if it were the coordinator.
TEST(GroupsInCluster, get_no_stable_offsets_from_a_deposed_coordinator) {
  TestCluster cluster(3, 1, "offsets.topic.replication.factor=3\n");
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.run_client(create_input_topic);
  cluster.run_client([&](Cluster& client) -> task<void> {
    co_await commit(client, 1);
    const int deposed = co_await coordinator(client);
    const client::BrokerPtr broker = (co_await client.group_coordinator(group)).value();
    cluster.world.wire().block_both(cluster.machine(deposed).host, cluster.machine(TestCluster::controller_id).host);
    co_await runtime::sleep_ms(12'000);  // the controller fences it after 9 s
    EXPECT_EQ(co_await fetch_offsets(broker, false), ErrorCode::none);
    EXPECT_EQ(co_await fetch_offsets(broker, true), ErrorCode::not_coordinator);
  });
}

// Kafka's consumer asks for stable offsets after every rebalance.
TEST(GroupsInCluster, get_stable_offsets_at_once_and_without_the_controller) {
  TestCluster cluster(3, 1, "offsets.topic.replication.factor=3\n");
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.run_client(create_input_topic);
  cluster.run_client([](Cluster& client) { return commit(client, 1); });
  cluster.kill(TestCluster::controller_id);
  cluster.world.wire().faults.slow = 0;  // a retransmission takes as long as a parked fetch
  cluster.run_client([](Cluster& client) -> task<void> {
    const client::BrokerPtr broker = (co_await client.group_coordinator(group)).value();
    for (int i = 0; i < 20; ++i) {
      co_await runtime::sleep_ms(730);  // the followers' fetches are parked again
      const int64_t start_ms = runtime::Shard::current().now_ms();
      EXPECT_EQ(co_await fetch_offsets(broker, true), ErrorCode::none);
      EXPECT_LT(runtime::Shard::current().now_ms() - start_ms, 100);
    }
  });
}

TEST(GroupsInCluster, are_listed_although_a_dead_broker_is_not_fenced_yet) {
  TestCluster cluster(3, 1, "offsets.topic.replication.factor=3\n");
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.run_client(create_input_topic);
  int other = 0;
  cluster.run_client([&](Cluster& client) -> task<void> {
    co_await commit(client, 1);
    const int32_t current = co_await coordinator(client);
    other = current == 3 ? 2 : 3;
  });
  cluster.world.wire().faults.powered_off = 0;  // the machine refuses connections
  cluster.world.wire().block_both(cluster.machine(other).host, cluster.machine(TestCluster::controller_id).host);
  cluster.kill(other);
  cluster.run_client([&](Cluster& client) -> task<void> {
    const auto groups = co_await client::list_groups(client);
    EXPECT_EQ(groups ? groups->groups.at(0).id : groups.error().to_string(), group);
  });
}

TEST(GroupsInCluster, keep_their_offsets_when_their_coordinator_is_killed) {
  TestCluster cluster(3, 1, "offsets.topic.replication.factor=3\n");
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.run_client(create_input_topic);
  int64_t offset = 0;
  for (int round = 0; round < 3; ++round) {
    int killed = 0;
    cluster.run_client([&](Cluster& client) -> task<void> {
      for (int i = 0; i < 10; ++i) co_await commit(client, ++offset);
      killed = co_await coordinator(client);
    });
    cluster.kill(killed);
    cluster.run_client([&](Cluster& client) -> task<void> {
      co_await expect_committed(client, offset);
      EXPECT_NE(co_await coordinator(client), killed);
    });
    cluster.start(killed);
    ASSERT_TRUE(cluster.run_until_ready());
  }
}

}  // namespace
}  // namespace moldau::server
