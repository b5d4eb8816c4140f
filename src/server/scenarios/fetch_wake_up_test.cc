// Delayed fetches read only partitions that have changed, so every change must wake up the fetches that are waiting for
// it. In these tests, consumers and followers use a long max wait, so a missed wake-up appears as a delay.
#include "client/admin/acls.h"
#include "client/session_reader_for_test.h"
#include "protocol/messages/create_acls_response.h"
#include "protocol/messages/delete_records_request.h"
#include "protocol/messages/delete_records_response.h"
#include "server/orders_for_test.h"

namespace moldau::server {
namespace {

using client::SessionReader;
using protocol::ErrorCode;

class FetchWakeUp : public testing::Test {
 protected:
  static constexpr int32_t long_wait_ms = 20'000;

  void start(int brokers, const std::string& properties = "replica.fetch.wait.max.ms=20000\n",
             TestCluster::Controllers controllers = TestCluster::Controllers::dedicated) {
    nodes.emplace(brokers, 1, properties, controllers);
    nodes->world.wire().faults.slow = 0;
    ASSERT_TRUE(nodes->run_until_ready());
  }
  static int64_t now_ms() { return runtime::Shard::current().now_ms(); }

  // Returns a caught-up fetch session with the leader of partition 0, on a dedicated connection.
  static task<SessionReader> idle_reader(Cluster& cluster) {
    co_await runtime::sleep_ms(1000);
    const auto broker = co_await cluster.broker(co_await leader_of(cluster));
    SessionReader reader(*broker, **co_await cluster.topic(topic));
    for (int i = 0; i < 2; ++i) EXPECT_TRUE(co_await reader.fetch(0));
    co_return reader;
  }
  // Starts a consumer that fetches and updates `positions` until the test ends or partition 0 returns an error.
  void start_consumer(int32_t max_wait_ms = long_wait_ms) {
    nodes->spawn_client([this, max_wait_ms](Cluster& cluster) { return keep_fetching(cluster, max_wait_ms); });
    ASSERT_TRUE(nodes->world.run_until([this] { return !positions.empty(); }, 5 * TestCluster::second_us));
  }
  task<void> keep_fetching(Cluster& cluster, int32_t max_wait_ms) {
    SessionReader reader = co_await idle_reader(cluster);
    while (true) {
      positions = reader.positions;
      if (positions[0].error != ErrorCode::none || !co_await reader.fetch(max_wait_ms)) break;
    }
  }
  void create(int16_t replicas, int32_t partitions = 1) {
    nodes->run_client([=](Cluster& cluster) { return create_orders_topic(cluster, replicas, partitions); });
  }
  [[nodiscard]] ErrorCode error_after(int64_t seconds) {
    nodes->world.run_for(seconds * TestCluster::second_us);
    return positions[0].error;
  }

  std::vector<SessionReader::Position> positions;
  ProduceResults sent;
  std::optional<TestCluster> nodes;
};

TEST_F(FetchWakeUp, every_record_is_replicated_and_consumed_immediately) {
  start(3);
  create(3);
  start_consumer();
  nodes->run_client([this](Cluster& cluster) -> task<void> {
    for (int i = 0; i < 20; ++i) {
      const int64_t start_ms = now_ms();
      co_await produce(cluster, i, 1, sent, 50);
      EXPECT_LT(now_ms() - start_ms, 1000);
      EXPECT_EQ(positions[0].offset, i + 1);
    }
  });
}

TEST_F(FetchWakeUp, records_that_did_not_fit_arrive_in_later_responses) {
  start(1);
  create(1, 8);
  nodes->run_client([this](Cluster& cluster) -> task<void> {
    SessionReader reader = co_await idle_reader(cluster);
    for (int32_t partition = 0; partition < 8; ++partition) co_await produce(cluster, 0, 2, sent, 0, partition);
    reader.request.max_bytes = 1;
    for (int i = 0; i < 16; ++i) EXPECT_TRUE(co_await reader.fetch(0));
    for (const auto& position : reader.positions) EXPECT_EQ(position.offset, 2);
  });
}

TEST_F(FetchWakeUp, new_partition_does_not_wait_for_pending_fetch) {
  start(3);
  nodes->run_client([this](Cluster& cluster) -> task<void> {
    EXPECT_TRUE(co_await client::create_topic(cluster, {.name = "idle", .partitions = 6, .replication_factor = 3}));
    co_await runtime::sleep_ms(3000);
    const int64_t start_ms = now_ms();
    co_await create_orders_topic(cluster, 3);
    co_await produce(cluster, 0, 1, sent);
    EXPECT_LT(now_ms() - start_ms, 2000);
  });
}

TEST_F(FetchWakeUp, new_log_start_offset_reaches_followers_and_consumers) {
  start(3, "");
  create(3);
  start_consumer(500);
  nodes->run_client([this](Cluster& cluster) -> task<void> {
    co_await produce(cluster, 0, 2, sent, 2000);
    protocol::DeleteRecordsRequest request;
    request.timeout_ms = 2000;
    request.topics.emplace_back().name = topic;
    request.topics[0].partitions.emplace_back().offset = 1;
    const auto leader = co_await cluster.broker(co_await leader_of(cluster));
    const auto response = co_await (*leader)->call<protocol::DeleteRecordsResponse>(request);
    EXPECT_EQ(response->message.topics.at(0).partitions.at(0).error_code, ErrorCode::none)
        << "DeleteRecords waits for the followers";
    co_await runtime::sleep_ms(1000);
    EXPECT_EQ(positions[0].log_start_offset, 1);
  });
}

TEST_F(FetchWakeUp, followers_learn_the_high_watermark_of_the_last_record) {
  start(3, "");
  create(3);
  nodes->run_client([this](Cluster& cluster) -> task<void> {
    co_await produce(cluster, 0, 1, sent, 1000);
    for (int32_t id = 1; id <= 3; ++id) {
      SessionReader reader(*co_await cluster.broker(id), **co_await cluster.topic(topic));
      EXPECT_TRUE(co_await reader.fetch(0));
      EXPECT_EQ(reader.positions[0].high_watermark, 1) << "at broker " << id;
    }
  });
}

TEST_F(FetchWakeUp, a_consumer_learns_that_its_topic_was_deleted) {
  start(1);
  create(1);
  start_consumer();
  nodes->run_client([](Cluster& cluster) -> task<void> { EXPECT_TRUE(co_await client::delete_topic(cluster, topic)); });
  EXPECT_NE(error_after(1), ErrorCode::none);
}

TEST_F(FetchWakeUp, idle_consumer_sees_revoked_read_permission) {
  start(1,
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nallow.everyone.if.no.acl.found="
        "true\n",
        TestCluster::Controllers::every_broker);
  create(1);
  start_consumer(500);
  nodes->run_client([](Cluster& cluster) -> task<void> {
    protocol::CreateAclsRequest request;  // only another principal may read the topic
    request.creations = {{.resource_type = 2,
                          .resource_name = topic,
                          .principal = "User:other",
                          .host = "*",
                          .operation = 3,
                          .permission_type = 3}};
    EXPECT_TRUE(co_await cluster.call_any<protocol::CreateAclsResponse>(request));
  });
  EXPECT_EQ(error_after(2), ErrorCode::topic_authorization_failed);
}

TEST_F(FetchWakeUp, without_controllers_an_idle_leader_serves_while_it_has_followers) {
  start(2, "");
  create(2);
  start_consumer(500);
  nodes->kill(TestCluster::controller_id);
  EXPECT_EQ(error_after(30), ErrorCode::none);
  nodes->world.wire().block_both("10.0.0.1", "10.0.0.2");
  EXPECT_EQ(error_after(12), ErrorCode::not_leader_or_follower);
}

TEST_F(FetchWakeUp, sessionless_follower_fetches_rotate_partitions) {
  start(2, "max.incremental.fetch.session.cache.slots=0\nreplica.fetch.response.max.bytes=1\n");
  create(2, 4);
  nodes->world.run_for(TestCluster::second_us);
  nodes->kill(2);
  nodes->run_client([this](Cluster& cluster) -> task<void> {
    co_await wait_for_isr(cluster, 1);
    for (int32_t partition = 0; partition < 4; ++partition) co_await produce(cluster, 0, 200, sent, 0, partition);
  });
  nodes->start(2);
  nodes->run_client([](Cluster& cluster) -> task<void> {
    while (true) {
      const auto metadata = co_await cluster.metadata(std::nullopt);
      if (metadata && co_await cluster.broker(2)) break;
      co_await runtime::sleep_ms(1);
    }
    SessionReader reader(*co_await cluster.broker(2), **co_await cluster.topic(topic));
    constexpr auto offset = &SessionReader::Position::offset;
    while (std::ranges::max(reader.positions, {}, offset).offset < 150) EXPECT_TRUE(co_await reader.fetch(0));
    EXPECT_GT(std::ranges::min(reader.positions, {}, offset).offset, 0);
  });
}

TEST_F(FetchWakeUp, idle_follower_refetches_records_truncated_by_repair) {
  nodes.emplace(2);
  ASSERT_TRUE(nodes->world.run_until([this] { return nodes->starting_node(1) && nodes->starting_node(2); },
                                     TestCluster::second_us));
  const std::array brokers{nodes->starting_node(1), nodes->starting_node(2)};
  ASSERT_TRUE(nodes->run_until_ready());
  create(2);
  int32_t follower = 0;
  Uuid id;
  nodes->run_client([&](Cluster& cluster) -> task<void> {
    co_await produce(cluster, 0, 1, sent, 2000);
    follower = 3 - co_await leader_of(cluster);
    id = (*co_await cluster.topic(topic))->id;
  });
  replicas::ReplicaShard& owner = brokers.at(static_cast<size_t>(follower - 1))->broker().replicas.shard_of(id, 0);
  storage::Log& log = owner.find(id, 0)->log();
  owner.shard.post([&] { log.record_corruption({.truncation_offset = Offset(0)}, "injected corruption"); });
  for (const int64_t end : {0, 1})
    EXPECT_TRUE(
        nodes->world.run_until([&] { return log.log_end_offset() == Offset(end); }, 60 * TestCluster::second_us));
}

}  // namespace
}  // namespace moldau::server
