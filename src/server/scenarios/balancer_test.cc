// The active controller's balancer, in simulated time. The simulator's --balancer mode adds random faults.
#include <gmock/gmock.h>

#include "balancer/throttle.h"
#include "client/producer.h"
#include "protocol/node_identity.h"
#include "server/cluster_for_test.h"

namespace moldau::server {
namespace {

using balancer::ClusterModel;
using client::Cluster;
using protocol::ErrorCode;
using runtime::task;

// Four combined nodes. Four partitions are on brokers 1 to 3, and each takes several seconds to move.
struct Balancer : ::testing::Test {
  void SetUp() override {
    ASSERT_TRUE(nodes.run_until_ready());
    nodes.run_client(create_skewed_topic);
    await([](const ClusterModel& model) { return replicas_on(model, 4) == 0 && moving(model) == 0; });
    configure("enable", "true");
    await([](const ClusterModel& model) { return moving(model) == 1; });
    ASSERT_TRUE(is_throttled);
  }

  static task<void> create_skewed_topic(Cluster& cluster) {
    EXPECT_TRUE(co_await client::create_topic(cluster, {.name = "t", .partitions = 4, .replication_factor = 3}));
    EXPECT_TRUE(co_await cluster.topic("t", true));
    for (int32_t i = 0; i < 4; ++i) EXPECT_TRUE(co_await client::reassign(cluster, {{{"t", i}, std::vector{1, 2, 3}}}));
    co_await runtime::sleep_ms(3000);
    client::Producer producer(cluster, {.linger_ms = 0});
    for (int i = 0; i < 24; ++i) {
      EXPECT_TRUE(co_await producer.send({.topic = "t", .partition = i % 4, .value = Bytes(1000)},
                                         [](const auto& delivery) { EXPECT_TRUE(delivery); }));
      co_await producer.flush();
    }
    co_await producer.close();
  }

  void configure(const std::string& key, const std::string& value) {
    const std::vector<client::ConfigChange> changes{{"moldau.balancer." + key, value}};
    nodes.run_client([&](Cluster& cluster) -> task<void> {
      EXPECT_TRUE(co_await client::alter_broker_configs(cluster, std::nullopt, changes));
    });
  }

  // Polls the cluster until `condition` holds, and checks the invariants each time.
  void await(const std::function<bool(const ClusterModel&)>& condition) {
    nodes.run_client([&](Cluster& cluster) -> task<void> {
      const std::vector<std::string> names{"t"};
      while (true) {
        co_await runtime::sleep_ms(500);
        const auto model = co_await balancer::describe_model(cluster);
        const auto defaults = co_await client::describe_broker_configs(cluster, std::nullopt, std::nullopt);
        const auto topics = co_await balancer::describe_throttled_replicas(cluster, names);
        if (!model || !defaults || !topics) continue;
        is_throttled = !balancer::rate_deletions(*defaults).empty() || !topics->empty();
        EXPECT_LE(moving(*model), 1);
        for (const balancer::Partition& partition : model->partitions) EXPECT_GE(partition.isr.size(), min_in_sync);
        if (condition(*model)) co_return;
      }
    });
  }
  void await_replicas(int32_t broker, int64_t count) {
    await([&](const ClusterModel& model) {
      return replicas_on(model, broker) == count && moving(model) == 0 && !is_throttled;
    });
  }
  static int64_t replicas_on(const ClusterModel& model, int32_t broker) {
    return broker_loads(model)[model.position_of(broker)].replicas;
  }
  static int64_t moving(const ClusterModel& model) {
    return std::ranges::count_if(model.partitions, &balancer::Partition::is_moving);
  }
  void kill(int id) {
    nodes.kill(id);
    min_in_sync = 2;
  }

  TestCluster nodes{4, 1,
                    "moldau.balancer.interval.ms=1000\nmoldau.balancer.max.moves=1\n"
                    "moldau.balancer.bytes.per.second=1000\nreplica.fetch.max.bytes=1000\n",
                    TestCluster::Controllers::every_broker};
  size_t min_in_sync = 3;
  bool is_throttled = false;
};

TEST_F(Balancer, fills_an_empty_broker_at_the_throttled_rate) {
  const int64_t start_us = nodes.world.now_us();
  await_replicas(4, 3);
  EXPECT_GT(nodes.world.now_us() - start_us, 12 * TestCluster::second_us);
}

TEST_F(Balancer, the_next_controller_finishes_the_moves_and_removes_the_throttle) {
  int controller = -1;
  nodes.run_client(
      [&](Cluster& cluster) -> task<void> { controller = (co_await client::describe_quorum(cluster))->leader_id; });
  kill(controller);
  await([&](const ClusterModel& model) { return moving(model) == 0 && !is_throttled; });
  nodes.start(controller);
  await_replicas(4, 3);
}

// A controller that has lost its leadership may be in the middle of a round, and any broker may hold its requests.
TEST_F(Balancer, the_requests_of_a_former_controller_change_nothing) {
  configure("enable", "false");
  await_replicas(4, 0);
  nodes.run_client([&](Cluster& admin) -> task<void> {
    const int32_t epoch = (co_await client::describe_quorum(admin))->leader_epoch;
    const std::vector<client::ConfigChange> changes{{balancer::throttled_replicas_keys[0], "0:1"}};
    const std::vector<client::NewPartitionReassignment> moves{{{"t", 0}, std::vector{2, 3, 1}}};
    for (const int32_t client_epoch : {epoch - 1, epoch}) {
      for (int broker = 1; broker <= 4; ++broker) {
        client::ClusterOptions options{.bootstrap = {{nodes.host_of(broker), 9092}}, .connection = {}};
        options.connection.client_id = fmt::format("{}{}", protocol::balancer_client_id_prefix, client_epoch);
        options.connection.is_node = true;
        Cluster cluster(admin.environment(), options);
        const auto expected = client_epoch == epoch ? ErrorCode::none : ErrorCode::stale_controller_epoch;
        const auto altered = co_await client::alter_topic_configs(cluster, "t", changes, false);
        EXPECT_EQ(altered ? ErrorCode::none : altered.error().code, expected) << broker;
        const auto moved = co_await client::reassign(cluster, moves);
        EXPECT_EQ(moved ? ErrorCode::none : moved.error().code, expected) << broker;
        co_await cluster.close();
      }
      co_await runtime::sleep_ms(1000);
      const auto model = co_await balancer::describe_model(admin);
      EXPECT_EQ(model->find({"t", 0})->replicas == moves[0].replicas, client_epoch == epoch);
      const auto topics = co_await balancer::describe_throttled_replicas(admin, model->topic_names());
      EXPECT_EQ(topics->contains("t"), client_epoch == epoch);
    }
  });
}

TEST_F(Balancer, disabling_it_cancels_the_moves_and_removes_the_throttle) {
  configure("enable", "false");
  await_replicas(4, 0);
}

TEST_F(Balancer, cancels_the_move_to_a_broker_that_dies) {
  nodes.kill(4);
  await_replicas(4, 0);
}

TEST_F(Balancer, pauses_while_a_broker_is_down_and_then_replaces_its_replicas) {
  kill(2);
  await_replicas(4, 1);
  nodes.world.run_for(40 * TestCluster::second_us);
  await_replicas(4, 1);
  std::vector<std::string> problems;
  for (const int id : {1, 3, 4}) problems.insert(problems.end(), nodes.problems(id).begin(), nodes.problems(id).end());
  EXPECT_THAT(problems, ::testing::Contains(::testing::HasSubstr("the balancer is blocked: broker 2 is down")));
  configure("broker.timeout.ms", "30000");
  await_replicas(2, 0);
}

TEST_F(Balancer, replacing_a_lost_broker_preempts_a_stalled_move) {
  configure("bytes.per.second", "1");
  configure("broker.timeout.ms", "1000");
  balancer::Partition stalled;
  await([&](const ClusterModel& model) {
    for (const balancer::Partition& partition : model.partitions)
      if (partition.is_moving()) stalled = partition;
    return stalled.is_moving();
  });
  const int32_t lost = balancer::without({1, 2, 3}, stalled.removing).back();
  kill(lost);
  await([&](const ClusterModel& model) {
    EXPECT_EQ(replicas_on(model, stalled.removing.front()), 4) << "the stalled move has completed";
    return std::ranges::count(model.partitions, std::vector{lost}, &balancer::Partition::removing) > 0;
  });
  configure("bytes.per.second", "1000000");
  await_replicas(lost, 0);
}

// Broker 2 goes down shortly before broker 1 counts as lost.
TEST(BalancerRepair, waits_only_briefly_for_another_broker) {
  TestCluster nodes(4, 1, "", TestCluster::Controllers::dedicated);
  ASSERT_TRUE(nodes.run_until_ready());
  nodes.run_client([](Cluster& cluster) -> task<void> {
    EXPECT_TRUE(co_await client::create_topic(cluster, {.name = "t", .partitions = 2, .replication_factor = 2}));
    EXPECT_TRUE(co_await cluster.topic("t", true));
    for (int32_t i = 0; i < 2; ++i)
      EXPECT_TRUE(co_await client::reassign(cluster, {{{"t", i}, std::vector{3, i + 1}}}));
    co_await runtime::sleep_ms(10'000);
  });
  nodes.kill(1);
  nodes.run_client([](Cluster& cluster) -> task<void> {
    co_await runtime::sleep_ms(20'000);
    const std::vector<client::ConfigChange> changes{{"moldau.balancer.enable", "true"},
                                                    {"moldau.balancer.broker.timeout.ms", "400000"}};
    EXPECT_TRUE(co_await client::alter_broker_configs(cluster, std::nullopt, changes));
  });
  nodes.world.run_for(350 * TestCluster::second_us);
  nodes.kill(2);
  nodes.world.run_for(150 * TestCluster::second_us);
  nodes.run_client([](Cluster& cluster) -> task<void> {
    const ClusterModel model = (co_await balancer::describe_model(cluster)).value();
    EXPECT_THAT(model.partitions.at(0).replicas, ::testing::ElementsAre(3, 4));
    EXPECT_THAT(model.partitions.at(1).replicas, ::testing::ElementsAre(3, 2));
  });
}

}  // namespace
}  // namespace moldau::server
