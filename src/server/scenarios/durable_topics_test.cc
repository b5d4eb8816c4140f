// All machines lose power, and only one topic has moldau.durable.acks.
#include "client/admin/configs.h"
#include "client/admin/transactions.h"
#include "client/transactional_producer.h"
#include "server/orders_for_test.h"

namespace moldau::server {
namespace {

struct DurableTopicWorld {
  DurableTopicWorld() {
    for (const int id : {1, 2, 3}) cluster.machine(id).disk.max_preallocation_bytes = 4096;
    EXPECT_TRUE(cluster.run_until_ready());
  }

  // Nothing survives that was not flushed.
  void lose_power() {
    for (const int id : {1, 2, 3}) {
      for (const auto& file : cluster.machine(id).disk.all_files()) file->dirty.clear();
      cluster.world.crash(cluster.machine(id));
    }
    for (const int id : {1, 2, 3}) cluster.start(id);
    ASSERT_TRUE(cluster.run_until_ready());
  }

  TestCluster cluster{3, 1, "transaction.state.log.num.partitions=2\nmoldau.journal.bytes=131072\n",
                      TestCluster::Controllers::every_broker};
  ProduceResults sent;
};

task<void> commit_order_offset(Cluster& client, int64_t offset) {
  EXPECT_TRUE(co_await client::commit_offsets(client, "billing", {{.partition = {topic, 0}, .offset = offset}}));
}

task<int64_t> committed_order_offset(Cluster& client) {
  const auto offsets = (co_await client::committed_offsets(client, "billing")).value();
  co_return offsets.empty() ? -1 : offsets[0].offset;
}

task<void> set_durable_acks(Cluster& client, std::string name, std::string value) {
  EXPECT_TRUE(co_await client::alter_topic_configs(client, name, {{"moldau.durable.acks", value}}, false));
  co_await runtime::sleep_ms(1000);
}

TEST(DurableTopic, keeps_its_records_transactions_and_committed_offsets) {
  DurableTopicWorld world;
  world.cluster.run_client([&](Cluster& client) -> task<void> {
    co_await create_orders_topic(client, 3, 1, {{"moldau.durable.acks", "true"}});
    co_await produce(client, 0, 20, world.sent);
    client::TransactionalProducer producer(client, {.transactional_id = "orders"});
    EXPECT_TRUE(co_await producer.init());
    for (int64_t offset = 1; offset <= 5; ++offset) {
      producer.begin();
      EXPECT_TRUE(co_await producer.send({.topic = topic, .partition = 0, .value = to_bytes("atomic")}));
      EXPECT_TRUE(co_await producer.commit_offsets("billing", {{.partition = {topic, 0}, .offset = offset}}));
      EXPECT_TRUE(co_await producer.commit());  // its markers are not written yet
    }
    co_await producer.close();
  });
  world.lose_power();
  world.cluster.run_client([&](Cluster& client) -> task<void> {
    EXPECT_EQ((co_await read_all(client, 25)).size(), 25u);
    EXPECT_EQ(co_await committed_order_offset(client), 5);
    co_await runtime::sleep_ms(5000);
    const auto transaction = co_await client::describe_transaction(client, "orders");
    EXPECT_EQ(transaction ? transaction->state : "", "CompleteCommit");
    EXPECT_THAT((co_await client::list_open_transactions(client)).value(), testing::IsEmpty());
  });
}

TEST(DurableTopic, committed_offsets_are_durable_only_while_a_topic_is) {
  enum Then : uint8_t { nothing, restarted, switched_off, opted_out };
  for (const Then then : {nothing, restarted, switched_off, opted_out}) {
    SCOPED_TRACE(static_cast<int>(then));
    DurableTopicWorld world;
    world.cluster.run_client([&](Cluster& client) -> task<void> {
      co_await create_orders_topic(client, 3);
      co_await commit_order_offset(client, 1);
      co_await set_durable_acks(client, topic, "true");
      co_await produce(client, 0, 5, world.sent);
      co_await commit_order_offset(client, 2);
      if (then == switched_off) co_await set_durable_acks(client, topic, "false");
      if (then == opted_out) co_await set_durable_acks(client, "__consumer_offsets", "false");
    });
    if (then == restarted) world.lose_power();
    world.cluster.run_client([](Cluster& client) { return commit_order_offset(client, 3); });
    world.lose_power();
    world.cluster.run_client([&](Cluster& client) -> task<void> {
      const int64_t offset = co_await committed_order_offset(client);
      EXPECT_EQ(offset, then <= restarted ? 3 : 2);
    });
  }
}

}  // namespace
}  // namespace moldau::server
