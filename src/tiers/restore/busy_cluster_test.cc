// A busy cluster with crashing brokers and a faulty store loses all disks in the middle of its work.
#include "tiers/restore/lost_cluster_for_test.h"

namespace moldau::tiers::test {
namespace {

class BusyWorkload {
 public:
  explicit BusyWorkload(LostCluster& cluster) : cluster_(cluster) {}

  // Runs until its machine is stopped.
  task<void> run(runtime::Environment& environment) {
    Cluster client(environment, {.bootstrap = {{"10.0.0.1", 9092}},
                                 .connection = {.connect_timeout_ms = 500, .request_timeout_ms = 4'000}});
    runtime::Scope writers;
    writers.spawn(write_table(client));
    co_await write_transactions(client);
  }

  struct Write {
    std::string key;
    std::string value;  // empty for a tombstone
    int64_t acknowledged_us = INT64_MAX;
  };
  std::vector<Write> table;              // by offset
  std::map<int64_t, Write> events;       // acknowledged ones
  std::map<int64_t, int64_t> committed;  // when the transaction of an offset was committed

 private:
  [[nodiscard]] int64_t now_us() const { return cluster_.world.now_us(); }

  task<void> write_table(Cluster& client) {
    client::Producer producer(client, {.linger_ms = 0});
    while (true) {
      client::OutgoingRecord record = cluster_.next_record("table");
      record.key = to_bytes(fmt::format("key-{}", cluster_.world.random().below(40)));
      if (cluster_.world.random().chance(0.3)) record.value.reset();
      table.push_back({std::string(as_text(*record.key)), std::string(as_text(record.value.value_or(Bytes())))});
      (void)co_await producer.send(record, [this](const client::client_result<client::RecordMetadata>& delivery) {
        if (delivery) table.back().acknowledged_us = now_us();
      });
      co_await producer.flush();
      co_await runtime::sleep_ms(40);
    }
  }

  task<void> write_transactions(Cluster& client) {
    client::TransactionalProducer producer(client, {.transactional_id = "busy"});
    for (bool is_ready = false;; co_await runtime::sleep_ms(20)) {
      if (!is_ready) is_ready = (co_await producer.init()).has_value();
      if (!is_ready) continue;
      const bool should_commit = cluster_.world.random().chance(0.7);
      std::vector<int64_t> offsets;
      producer.begin();
      for (int i = 0; i < 3; ++i) {
        const client::OutgoingRecord record = cluster_.next_record("events", should_commit ? "commit" : "abort");
        (void)co_await producer.send(record, [&, value = std::string(as_text(*record.value))](const auto& delivery) {
          if (!delivery || delivery->offset < 0) return;
          events[delivery->offset] = {"", value, now_us()};
          offsets.push_back(delivery->offset);
        });
        co_await runtime::sleep_ms(30);
      }
      is_ready = (co_await producer.flush()).has_value();
      const bool commits = is_ready && should_commit;
      const auto ended = commits ? co_await producer.commit() : co_await producer.abort();
      is_ready = ended.has_value();
      if (commits && ended)
        for (const int64_t offset : offsets) committed[offset] = now_us();
    }
  }

  LostCluster& cluster_;
};

class BusyCluster : public testing::TestWithParam<uint64_t> {};

TEST_P(BusyCluster, restore_is_a_prefix_that_lacks_at_most_one_interval) {
  constexpr int64_t second_us = LostCluster::second_us;
  const objects::BucketFaults faults{.fail_before = 0.03,
                                     .fail_after = 0.03,
                                     .late = 0.02,
                                     .max_late_ms = 3'000,
                                     .short_body = 0.02,
                                     .damaged_body = 0.02};
  LostCluster cluster(3, GetParam());
  runtime::simulated::World& world = cluster.world;
  cluster.assign("events", {2, 3, 1});
  cluster.assign("table", {2, 3, 1});
  cluster.bucket.faults = faults;
  BusyWorkload workload(cluster);
  LostCluster::Machine& clients = world.add_node("10.0.8.1");
  world.boot(clients, [&](runtime::Environment& environment) { return workload.run(environment); });
  for (const int broker : {2, 3, 2}) {
    world.run_for(world.random().between(2 * second_us, 5 * second_us));
    world.random().chance(0.5) ? cluster.kill(broker) : world.crash(cluster.machine(broker));
    world.run_for(world.random().between(0, 4 * second_us));
    cluster.start(broker);
    ASSERT_TRUE(cluster.run_until_ready());
  }
  cluster.bucket.faults = {};  // the bound on the loss holds only while the store works
  world.run_for(world.random().between(5 * second_us, 6 * second_us));
  const int64_t disaster_us = world.now_us();
  cluster.lose_all_disks();
  world.kill(clients);
  const bool was_catching_up = !cluster.keys(".gap.log").empty();

  cluster.bucket.faults = faults;
  ASSERT_EQ(cluster.restore(), "");
  cluster.bucket.faults = {};
  EXPECT_THAT(cluster.report->damage, testing::IsEmpty());
  cluster.start_restored();
  const int64_t safe_us = disaster_us - LostCluster::interval_us - second_us;  // a round takes some time too

  world.run_for(second_us);  // a reader must not overlap the first compaction, because tombstones expire so soon
  Replay table = cluster.read("table");
  ASSERT_GT(table.end, 100);
  ASSERT_LE(table.end, std::ssize(workload.table));
  std::map<std::string, std::string> expected;
  for (int64_t offset = 0; const BusyWorkload::Write& write : workload.table) {
    if (offset++ >= table.end)
      EXPECT_GT(write.acknowledged_us, safe_us) << offset;
    else if (write.value.empty())
      expected.erase(write.key);
    else
      expected[write.key] = write.value;
  }
  // If the last tail has gaps, compaction may have removed a value in favor of one that is lost.
  for (const BusyWorkload::Write& lost : std::span(workload.table).subspan(static_cast<size_t>(table.end)))
    if (was_catching_up) expected.erase(lost.key), table.table.erase(lost.key);
  EXPECT_EQ(table.table, expected);

  const Replay all = cluster.read("events", client::Isolation::read_uncommitted);
  const Replay visible = cluster.read("events");
  ASSERT_GT(all.end, 100);
  EXPECT_EQ(visible.end, all.end);
  for (const auto& [offset, write] : workload.events) {
    if (offset > all.values.rbegin()->first)
      EXPECT_GT(write.acknowledged_us, safe_us) << offset;
    else
      EXPECT_EQ(all.values.at(offset), write.value) << offset;
  }
  for (const auto& [offset, value] : visible.values) EXPECT_TRUE(value.starts_with("commit")) << offset;
  for (const auto& [offset, at_us] : workload.committed)
    EXPECT_TRUE(at_us > safe_us || visible.values.contains(offset)) << offset;
}

INSTANTIATE_TEST_SUITE_P(Seed, BusyCluster, testing::Values(1, 3, 14));

}  // namespace
}  // namespace moldau::tiers::test
