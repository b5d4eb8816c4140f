// Brokers that cannot reach each other, or reach the wrong node.
#include <gmock/gmock.h>

#include <string>
#include <utility>
#include <vector>

#include "client/admin/nodes.h"
#include "client/admin/topics.h"
#include "client/transactional_producer.h"
#include "protocol/messages/create_topics_request.h"
#include "protocol/messages/create_topics_response.h"
#include "server/cluster_for_test.h"

namespace moldau::server {
namespace {

using client::Cluster;
using runtime::task;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

struct BrokenLinks : ::testing::Test {
  // Each node leads a partition, and coordinates one of the transactional ids.
  BrokenLinks() {
    EXPECT_TRUE(cluster.run_until_ready());
    cluster.run_client([this](Cluster& client) -> task<void> {
      EXPECT_TRUE(co_await client::create_topic(client, {.name = "t", .partitions = 3, .replication_factor = 3}));
      const auto quorum = co_await client::describe_quorum(client);
      for (int id = 1; id <= 3; ++id)
        if (quorum && id != quorum->leader_id) standbys.push_back(id);
    });
    expect_commits();
  }

  static task<void> commit_twice(Cluster& client, std::string id) {
    client::TransactionalProducer producer(client, {.transactional_id = id});
    client::client_result<> status = co_await producer.init();
    for (int round = 0; status && round < 2; ++round) {  // the second transaction needs the first one's markers
      producer.begin();
      for (int32_t partition = 0; partition < 3; ++partition)
        (void)co_await producer.send({.topic = "t", .partition = partition, .value = to_bytes("v")});
      status = co_await producer.commit();
    }
    EXPECT_TRUE(status) << id << ": " << status.error().to_string();
    co_await producer.close();
  }
  void expect_commits() {
    for (const char* id : {"w0", "w1", "w2"})
      cluster.run_client([id](Cluster& client) { return commit_twice(client, id); }, 25 * TestCluster::second_us);
  }
  void expect_full_isr() {
    cluster.run_client([](Cluster& client) -> task<void> {
      const auto topics = co_await client.all_topics();
      for (const client::TopicMetadata& topic : topics.value())
        for (const client::PartitionMetadata& partition : topic.partitions)
          EXPECT_EQ(partition.isr.size(), 3U) << topic.name;
    });
  }
  void run_for_seconds(int seconds) { cluster.world.run_for(seconds * TestCluster::second_us); }

  // Swaps the broker listener addresses of two nodes.
  void swap_addresses(int first_id, int second_id) {
    const auto first = wire.listener_at({cluster.machine(first_id).host, 9092});
    const auto second = wire.listener_at({cluster.machine(second_id).host, 9092});
    for (const auto& listener : {first, second}) wire.unlisten(*listener);
    std::swap(first->address, second->address);
    for (const auto& listener : {first, second}) {
      listener->closed = false;
      ASSERT_EQ(wire.listen(listener), 0);
    }
  }

  TestCluster cluster{3, 1, "transaction.state.log.num.partitions=3\n", TestCluster::Controllers::every_broker};
  runtime::simulated::Wire& wire = cluster.world.wire();
  std::vector<int> standbys;  // the standby controllers
};

TEST_F(BrokenLinks, transactions_continue_during_partition_between_two_nodes) {
  const int survivor = standbys.at(0);
  const int fenced = standbys.at(1);
  wire.block_both(cluster.machine(survivor).host, cluster.machine(fenced).host);
  run_for_seconds(18);
  EXPECT_THAT(cluster.problems(fenced), ElementsAre(HasSubstr(fmt::format("connectivity with broker {}", survivor))));
  EXPECT_THAT(cluster.problems(survivor), IsEmpty());
  expect_commits();

  wire.heal();
  run_for_seconds(10);
  EXPECT_THAT(cluster.problems(fenced), IsEmpty());
  expect_full_isr();
}

// A fenced broker leads no partitions, so no follower fetches from it. Its peers must still report it as unreachable,
// or it would be unfenced.
TEST_F(BrokenLinks, broker_that_accepts_no_connections_stays_fenced) {
  const auto listener = wire.listener_at({cluster.machine(1).host, 9092});
  wire.unlisten(*listener);
  wire.break_connections(cluster.machine(1).host);
  run_for_seconds(18);
  for (int second = 0; second < 30; ++second) {
    ASSERT_THAT(cluster.problems(1), ElementsAre(HasSubstr("connectivity with broker 2, 3")));
    run_for_seconds(1);
  }
  listener->closed = false;
  ASSERT_EQ(wire.listen(listener), 0);
  run_for_seconds(10);
  EXPECT_THAT(cluster.problems(1), IsEmpty());
  expect_full_isr();
}

// Brokers of the same rack usually have no partition in common, so no replica fetcher uses their link.
TEST(BrokenLinksWithoutReplication, transactions_continue) {
  TestCluster cluster{4, 1, "transaction.state.log.num.partitions=1\n"};
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.run_client([](Cluster& client) -> task<void> {
    protocol::CreateTopicsRequest request;
    request.topics = {
        {.name = "__transaction_state", .num_partitions = -1, .replication_factor = -1},
        {.name = "t", .num_partitions = -1, .replication_factor = -1},
    };
    request.topics[0].assignments = {{.partition_index = 0, .broker_ids = {1, 2, 3}}};
    for (int32_t partition = 0; partition < 3; ++partition)
      request.topics[1].assignments.push_back({.partition_index = partition, .broker_ids = {4, 2, 3}});
    EXPECT_TRUE(co_await client.call_any<protocol::CreateTopicsResponse>(std::move(request)));
    co_await BrokenLinks::commit_twice(client, "w");
  });
  cluster.world.wire().block_both(cluster.machine(1).host, cluster.machine(4).host);
  cluster.spawn_client([](Cluster& client) -> task<void> {
    client::TransactionalProducer producer(client, {.transactional_id = "first"});
    EXPECT_TRUE(co_await producer.init());
    producer.begin();
    (void)co_await producer.send({.topic = "t", .partition = 0, .value = to_bytes("v")});
    (void)co_await producer.commit();
    co_await producer.close();
  });
  cluster.world.run_for(50 * TestCluster::second_us);
  for (int second = 0; second < 30; ++second) {
    ASSERT_THAT(cluster.problems(1), ElementsAre(HasSubstr("connectivity with broker 4")));
    cluster.world.run_for(TestCluster::second_us);
  }
  EXPECT_THAT(cluster.problems(4), IsEmpty());
  cluster.run_client([](Cluster& client) { return BrokenLinks::commit_twice(client, "w"); },
                     25 * TestCluster::second_us);

  cluster.world.wire().heal();
  cluster.world.run_for(10 * TestCluster::second_us);
  EXPECT_THAT(cluster.problems(1), IsEmpty());
}

TEST_F(BrokenLinks, connections_to_the_wrong_node_are_replaced) {
  swap_addresses(1, 2);
  wire.break_connections(cluster.machine(3).host);
  run_for_seconds(8);
  swap_addresses(1, 2);
  run_for_seconds(8);
  expect_commits();
  run_for_seconds(60);
  expect_full_isr();
}

}  // namespace
}  // namespace moldau::server
