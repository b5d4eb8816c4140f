// All machines lose power, and only one topic has moldau.durable.acks.
#include "client/admin/configs.h"
#include "client/admin/transactions.h"
#include "client/transactional_producer.h"
#include "server/orders_for_test.h"

namespace moldau::server {
namespace {

using runtime::simulated::Disk;

struct DurableTopicWorld {
  explicit DurableTopicWorld(const std::string& properties = {})
      : cluster(3, 1, "transaction.state.log.num.partitions=2\n" + properties, TestCluster::Controllers::every_broker) {
    for (const int id : {1, 2, 3}) cluster.machine(id).disk.max_preallocation_bytes = 4096;
    EXPECT_TRUE(cluster.run_until_ready());
  }

  void produce_durably(int16_t replicas) {
    cluster.run_client([&](Cluster& client) -> task<void> {
      co_await create_orders_topic(client, replicas, 1, {{"moldau.durable.acks", "true"}});
      co_await produce(client, 0, 20, sent, 100);
    });
  }

  // Nothing survives that was not flushed.
  using Damage = std::function<void(Disk&)>;
  void begin_power_loss(const Damage& damage = {}) {
    for (const int id : {1, 2, 3}) {
      for (const auto& file : cluster.machine(id).disk.all_files()) file->dirty.clear();
      cluster.world.crash(cluster.machine(id));
      if (damage) damage(cluster.machine(id).disk);
    }
    for (const int id : {1, 2, 3}) cluster.start(id);
  }
  void lose_power(const Damage& damage = {}) {
    begin_power_loss(damage);
    ASSERT_TRUE(cluster.run_until_ready());
  }

  std::vector<int> brokers_that_report_a_loss() {
    cluster.world.run_for(40 * TestCluster::second_us);
    std::vector<int> ids;
    for (const int id : {1, 2, 3})
      if (testing::Value(cluster.problems(id), testing::Contains(testing::HasSubstr("/moldau.lost"))))
        ids.push_back(id);
    return ids;
  }

  TestCluster cluster;
  ProduceResults sent;
};

bool has_journal_token(Disk& disk, const std::string& log_dir = "/data") {
  runtime::simulated::InodePtr directory;
  return disk.find(log_dir + "/orders-0", directory) == 0 &&
         std::ranges::any_of(directory->entries, [](const auto& entry) { return entry.first.ends_with(".cleaned"); });
}

void remove_journal(Disk& disk) { (void)disk.remove("/data/moldau.journal"); }

task<void> commit_order_offset(Cluster& client, int64_t offset) {
  EXPECT_TRUE(co_await client::commit_offsets(client, "billing", {{.partition = {topic, 0}, .offset = offset}}));
}

task<int64_t> committed_order_offset(Cluster& client) {
  const auto offsets =
      (co_await client::committed_offsets(client, "billing", client::Isolation::read_committed)).value();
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

// The partition goes on without the records, so that only the report remembers them.
TEST(DurableTopic, loss_that_no_replica_can_repair_is_reported_until_it_is_acknowledged) {
  constexpr auto segment = "/data/orders-0/00000000000000000000.log";
  constexpr auto report = "/data/moldau.lost";
  enum Loss : uint8_t { none, journal, segment_contents, journals_of_all };
  for (const Loss loss : {none, journal, segment_contents, journals_of_all}) {
    SCOPED_TRACE(static_cast<int>(loss));
    DurableTopicWorld world;
    TestCluster& cluster = world.cluster;
    cluster.run_client([&](Cluster& client) -> task<void> {
      const int16_t replicas = loss == journals_of_all ? 3 : 1;
      co_await create_orders_topic(client, replicas, 1, {{"moldau.durable.acks", "true"}});
      co_await produce(client, 0, 20, world.sent, 100);
      co_await runtime::sleep_ms(10'000);  // for a seal with the high watermark
    });
    world.lose_power([&](Disk& disk) {
      runtime::simulated::InodePtr file;
      if (loss == none || disk.find(segment, file) != 0) return;
      if (loss == segment_contents) {
        file->cached = file->durable = {};
        file->min_size_bytes = 0;
      } else {
        EXPECT_EQ(disk.remove("/data/moldau.journal"), 0);
      }
    });
    const std::vector<int> brokers = world.brokers_that_report_a_loss();
    EXPECT_EQ(brokers.empty(), loss == none);
    cluster.run_client([&](Cluster& client) { return produce(client, 20, 1, world.sent); });
    EXPECT_EQ(world.sent.failures, 0);
    world.lose_power();
    EXPECT_EQ(world.brokers_that_report_a_loss(), brokers);
    for (const int id : brokers) {
      runtime::simulated::InodePtr file;
      ASSERT_EQ(cluster.machine(id).disk.find(report, file), 0);
      EXPECT_THAT(std::string(as_text(file->durable)), testing::HasSubstr("orders-0 continues at offset "));
      ASSERT_EQ(cluster.machine(id).disk.remove(report), 0);
    }
    EXPECT_THAT(world.brokers_that_report_a_loss(), testing::IsEmpty());
  }
}

TEST(DurableTopic, a_crash_during_startup_does_not_hide_a_lost_journal) {
  DurableTopicWorld world;
  TestCluster& cluster = world.cluster;
  world.produce_durably(1);
  world.begin_power_loss(remove_journal);
  int host = 1;
  while (!has_journal_token(cluster.machine(host).disk)) ASSERT_LE(++host, 3);
  Disk& disk = cluster.machine(host).disk;
  ASSERT_TRUE(cluster.world.run_until([&] { return !has_journal_token(disk); }, 60 * TestCluster::second_us));
  cluster.kill(host);
  cluster.start(host);
  EXPECT_EQ(world.brokers_that_report_a_loss(), std::vector{host});
}

// The first startup seals every log as one that may have lost its tail, which is only a precaution.
TEST(DurableTopic, two_power_losses_in_a_row_are_no_loss) {
  DurableTopicWorld world;
  world.produce_durably(1);
  world.lose_power();
  world.lose_power();
  EXPECT_THAT(world.brokers_that_report_a_loss(), testing::IsEmpty());
}

// No seal knows of the records yet, so nothing proves a loss.
TEST(DurableTopic, lost_journals_are_reported_unless_an_eligible_replica_has_kept_its_own) {
  for (const auto& [is_node_durable, lost_count] : {std::pair(true, 1), {true, 3}, {false, 3}}) {
    SCOPED_TRACE(fmt::format("{} {}", is_node_durable, lost_count));
    DurableTopicWorld world(fmt::format("moldau.durable.acks={}\nmin.insync.replicas=2\n", is_node_durable));
    world.produce_durably(3);
    world.lose_power([left = lost_count](Disk& disk) mutable {
      if (left-- > 0) remove_journal(disk);
    });
    EXPECT_EQ(world.brokers_that_report_a_loss().empty(), lost_count == 1);
  }
}

TEST(DurableTopic, a_log_that_was_moved_to_another_disk_after_a_power_loss_is_replayed) {
  DurableTopicWorld world("log.dirs=/a,/b\n");
  world.produce_durably(1);
  int moved_count = 0;
  world.lose_power([&](Disk& disk) {
    const auto [from, to] = has_journal_token(disk, "/a") ? std::pair("/a", "/b") : std::pair("/b", "/a");
    moved_count += disk.rename(fmt::format("{}/orders-0", from), fmt::format("{}/orders-0", to)) == 0;
  });
  EXPECT_EQ(moved_count, 1);
  world.cluster.run_client(
      [&](Cluster& client) -> task<void> { EXPECT_EQ(co_await read_all(client, 20), world.sent.acknowledged); });
}

}  // namespace
}  // namespace moldau::server
