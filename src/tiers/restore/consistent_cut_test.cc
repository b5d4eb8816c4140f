// A busy cluster with crashing brokers and a faulty store is lost at random moments, restored, lost again and failed
// back. After each restore, the applications' invariants must hold. MOLDAU_CUT_SEEDS=FIRST..LAST runs other seeds.
#include <cstdlib>

#include "tiers/restore/lost_cluster_for_test.h"

namespace moldau::tiers::test {
namespace {

using client::Isolation;

// The record of `table` at this offset: its key, and whether it is a tombstone.
std::pair<std::string, bool> table_write(int64_t offset) {
  const uint64_t mixed = static_cast<uint64_t>(offset + 1) * 0x9e3779b97f4a7c15ULL >> 32;
  return {fmt::format("key-{}", mixed % 40), mixed / 40 % 3 == 0};
}

client::OutgoingRecord record_of(const std::string& topic, const std::string& value) {
  return {.topic = topic, .partition = 0, .key = to_bytes("count"), .value = to_bytes(value)};
}

// These are written so rarely that they are mostly asleep, and some wake during each step of a round.
constexpr int64_t rare_topic_count = 4;
std::string rare_topic(int64_t number) { return fmt::format("rare-{}", number % rare_topic_count); }

// Each application finds its state in the cluster, so it also continues after a restore.
class Applications {
 public:
  explicit Applications(LostCluster& cluster) : cluster_(cluster) {}

  // Runs until its machine is stopped.
  task<void> run(runtime::Environment& environment) {
    runtime::Scope scope;
    scope.spawn(repeat(environment, [this](Cluster& client) { return transfer(client, "old", 0); }));
    scope.spawn(repeat(environment, [this](Cluster& client) { return transfer(client, "new", 2); }));
    scope.spawn(repeat(environment, [](Cluster& client) { return process(client); }));
    scope.spawn(repeat(environment, [this](Cluster& client) { return relay(client); }));
    scope.spawn(repeat(environment, [this](Cluster& client) { return write_table(client); }));
    co_await scope.join();
  }

  std::map<int64_t, int64_t> table_acknowledged_ms;  // by offset, since the last restore

 private:
  using Outcome = client::client_result<>;

  static task<void> repeat(runtime::Environment& environment, std::function<task<Outcome>(Cluster&)> application) {
    Cluster client(environment, {.bootstrap = {{"10.0.0.1", 9092}, {"10.0.0.2", 9092}, {"10.0.0.3", 9092}},
                                 .connection = {.connect_timeout_ms = 500, .request_timeout_ms = 4'000},
                                 .retry_backoff_ms = 10});
    while (true) {
      (void)co_await application(client);
      co_await runtime::sleep_ms(100);
    }
  }

  std::string next_value() { return fmt::format("{:-<60}", ++count_); }

  static task<client::client_result<int64_t>> position_of(Cluster& client, std::string group) {
    MOLDAU_CO_TRY(const auto offsets, co_await client::committed_offsets(client, group, Isolation::read_committed));
    co_return offsets.empty() ? 0 : offsets.front().offset;
  }

  // Each transaction writes one value to `events`, `payments` and, now and then, a rare topic.
  task<Outcome> transfer_with(client::TransactionalProducer& producer) {
    MOLDAU_CO_CHECK(co_await producer.init());
    while (true) {
      const bool is_rare = cluster_.world.random().chance(0.25);
      const std::string value = (is_rare ? "rare " : "") + next_value();
      producer.begin();
      if (is_rare) MOLDAU_CO_CHECK(co_await producer.send(record_of(rare_topic(++rare_count_), value)));
      for (const char* topic : {"events", "payments"}) MOLDAU_CO_CHECK(co_await producer.send(record_of(topic, value)));
      MOLDAU_CO_CHECK(co_await producer.flush());
      task<Outcome> ending = cluster_.world.random().chance(0.8) ? producer.commit() : producer.abort();
      MOLDAU_CO_CHECK(co_await std::move(ending));
      co_await runtime::sleep_ms(cluster_.world.random().between(0, 60));
    }
  }
  task<Outcome> transfer(Cluster& client, std::string id, int16_t version) {
    client::TransactionalProducer producer(
        client, {.transactional_id = id, .max_transaction_version = version, .producer_options = {.linger_ms = 0}});
    const Outcome outcome = co_await transfer_with(producer);
    co_await producer.close();
    co_return outcome;
  }

  // Copies `payments` to `receipts` exactly once, and keeps its position in `changelog` too.
  static task<Outcome> process_with(Cluster& client, client::TransactionalProducer& producer) {
    MOLDAU_CO_CHECK(co_await producer.init());
    MOLDAU_CO_TRY(const int64_t position, co_await position_of(client, "processor"));
    client::Fetcher fetcher(client, {.isolation = Isolation::read_committed});
    fetcher.assign({"payments", 0}, position);
    while (true) {
      MOLDAU_CO_TRY(const auto polled, co_await fetcher.poll(100));
      if (polled.empty() || polled[0].records.empty()) continue;
      const int64_t next = polled[0].records.back().offset + 1;
      producer.begin();
      for (const client::FetchedRecord& record : polled[0].records)
        MOLDAU_CO_CHECK(co_await producer.send(record_of("receipts", std::string(as_text(*record.value)))));
      MOLDAU_CO_CHECK(co_await producer.send(record_of("changelog", std::to_string(next))));
      const std::vector<client::CommittedOffset> offsets{{{"payments", 0}, next}};
      MOLDAU_CO_CHECK(co_await producer.commit_offsets("processor", offsets));
      MOLDAU_CO_CHECK(co_await producer.commit());
    }
  }
  static task<Outcome> process(Cluster& client) {
    client::TransactionalProducer producer(client,
                                           {.transactional_id = "processor", .producer_options = {.linger_ms = 0}});
    const Outcome outcome = co_await process_with(client, producer);
    co_await producer.close();
    co_return outcome;
  }

  // Returns the record's offset.
  static task<client::client_result<int64_t>> write(client::Producer& producer, client::OutgoingRecord record) {
    client::client_result<int64_t> offset = -1;
    MOLDAU_CO_CHECK(
        co_await producer.send(std::move(record), [&](const client::client_result<client::RecordMetadata>& sent) {
          offset = sent ? client::client_result<int64_t>(sent->offset) : fail(client::Error(sent.error()));
        }));
    co_await producer.flush();
    co_return offset;
  }

  // Writes to `input` and then to `output`, commits the input's offset, and deletes what it has handled.
  task<Outcome> relay_with(Cluster& client, client::Producer& producer) {
    while (true) {
      MOLDAU_CO_TRY(const int64_t offset, co_await write(producer, record_of("input", next_value())));
      if (offset < 0) continue;
      MOLDAU_CO_CHECK(co_await write(producer, record_of("output", std::to_string(offset + 1))));
      const std::vector<client::CommittedOffset> offsets{{{"input", 0}, offset + 1}};
      MOLDAU_CO_CHECK(co_await client::commit_offsets(client, "relay", offsets));
      co_await LostCluster::send_delete_records(client, "input", offset + 1);
      co_await runtime::sleep_ms(cluster_.world.random().between(0, 30));
    }
  }
  task<Outcome> relay(Cluster& client) {
    client::Producer producer(client, {.linger_ms = 0});
    const Outcome outcome = co_await relay_with(client, producer);
    co_await producer.close();
    co_return outcome;
  }

  task<Outcome> write_table(Cluster& client) {
    const std::vector<client::OffsetQuery> queries{{{"table", 0}}};
    MOLDAU_CO_TRY(const auto ends, co_await client::find_offsets(client, queries));
    if (ends.front().error) co_return Outcome{};
    client::Producer producer(client, {.linger_ms = 0});
    for (int64_t offset = ends.front().offset;; ++offset) {
      const auto [key, is_tombstone] = table_write(offset);
      client::OutgoingRecord record{.topic = "table", .partition = 0, .key = to_bytes(key)};
      if (!is_tombstone) record.value = to_bytes(fmt::format("{:-<120}", offset));
      const auto written = co_await write(producer, std::move(record));
      EXPECT_TRUE(written && (*written == offset || *written < 0)) << offset;
      table_acknowledged_ms[offset] = client.environment().wall_clock_ms();
      co_await runtime::sleep_ms(30);
    }
  }

  LostCluster& cluster_;
  int64_t count_ = 0;
  int64_t rare_count_ = 0;
};

std::vector<std::string> in_order(const Values& values) {
  std::vector<std::string> list;
  for (const auto& [offset, value] : values) list.push_back(value);
  return list;
}

class BusyCluster {
 public:
  static constexpr objects::BucketFaults faults{.fail_before = 0.03,
                                                .fail_after = 0.03,
                                                .late = 0.02,
                                                .max_late_ms = 3'000,
                                                .short_body = 0.02,
                                                .damaged_body = 0.02};

  explicit BusyCluster(uint64_t seed) : seed(seed) {
    for (const char* topic : {"payments", "receipts", "input", "output"}) cluster.create(topic);
    for (int64_t i = 0; i < rare_topic_count; ++i) cluster.create(rare_topic(i));
    cluster.create("changelog", {{"cleanup.policy", "compact"}, {"min.cleanable.dirty.ratio", "0.01"}});
    // Slow links between the brokers give the applications time to overtake the steps of a cut.
    const int slow = static_cast<int>(world.random().between(2, 3));
    for (const char* topic : {"input", "output"}) cluster.assign(topic, {1, 5 - slow});
    world.wire().set_faults("10.0.0.1", fmt::format("10.0.0.{}", slow),
                            {.min_latency_us = 100, .max_latency_us = 15'000});
  }

  void run_until_disaster() {
    const std::vector<PointName> earlier = cluster.points();
    const auto has_new_point = [&] {
      const std::vector<PointName> points = complete_points();
      return !points.empty() && (earlier.empty() || earlier.back() < points.back());
    };
    cluster.bucket.faults = faults;
    applications.table_acknowledged_ms.clear();
    world.boot(clients, [this](runtime::Environment& environment) { return applications.run(environment); });
    world.run_for(world.random().between(2 * second_us, 3 * second_us));
    const int broker = static_cast<int>(world.random().between(1, 3));
    world.random().chance(0.5) ? cluster.kill(broker) : world.crash(cluster.machine(broker));
    world.run_for(world.random().between(0, 4 * second_us));
    cluster.start(broker);
    ASSERT_TRUE(cluster.run_until_ready());
    world.run_for(world.random().between(2 * second_us, 3 * second_us));
    for (int seconds = 0; seconds < 30 && !has_new_point(); ++seconds) world.run_for(second_us);
    for (int id = 1; id <= 3; ++id) cluster.kill(id);
    world.kill(clients);
  }

  // Those of the newest history.
  std::vector<PointName> complete_points() {
    std::vector<PointName> points = cluster.points();
    const int64_t generation = points.empty() ? 0 : points.back().generation;
    std::erase_if(points, [=](const PointName& point) { return !point.is_complete || point.generation != generation; });
    return points;
  }

  // Restores several points of the last run, each from the store as that run has left it. The last cluster stays up.
  void restore_and_check() {
    world.run_for(faults.max_late_ms * 1000);
    std::vector<PointName> points = complete_points();
    ASSERT_FALSE(points.empty());
    const auto objects = cluster.bucket.objects;
    for (int count = 0; count < 5 && !points.empty(); ++count) {
      const auto point = points.begin() + world.random().between(0, std::ssize(points) - 1);
      cluster.lose_all_disks();
      world.run_for(faults.max_late_ms * 1000);
      cluster.bucket.objects = objects;
      ASSERT_NO_FATAL_FAILURE(restore_and_check(point->time_ms));
      points.erase(point);
    }
  }

  void restore_and_check(int64_t at_ms) {
    ASSERT_NO_FATAL_FAILURE(cluster.recover({.common = {.at_ms = at_ms}}));
    cluster.bucket.faults = {};
    EXPECT_THAT(cluster.report.lowered_offsets, testing::IsEmpty());
    world.run_for(second_us);  // a reader must not overlap the first compaction, because tombstones expire so soon
    check_transactions();
    check_relay();
    check_table(at_ms);
  }

  void check_transactions() {
    const Replay payments = cluster.read("payments");
    ASSERT_GE(payments.end, 0);
    EXPECT_THAT(in_order(cluster.read("events").values), testing::UnorderedElementsAreArray(in_order(payments.values)));
    std::vector<std::string> expected_rare = in_order(payments.values);
    std::erase_if(expected_rare, [](const std::string& value) { return !value.starts_with("rare"); });
    std::vector<std::string> rare;
    for (int64_t i = 0; i < rare_topic_count; ++i)
      std::ranges::copy(in_order(cluster.read(rare_topic(i)).values), std::back_inserter(rare));
    EXPECT_THAT(rare, testing::UnorderedElementsAreArray(expected_rare));
    const int64_t position = cluster.committed_offset("processor");
    EXPECT_LE(position, payments.end);
    EXPECT_EQ(in_order(cluster.read("receipts").values), in_order(values_below(payments.values, position)));
    EXPECT_EQ(cluster.read("changelog").table["count"], position < 0 ? "" : std::to_string(position));
    if (position > 0) ++checked_positions;
  }

  void check_relay() {
    const int64_t position = cluster.committed_offset("relay");
    const Replay input = cluster.read("input");
    EXPECT_LE(position, input.end);
    EXPECT_LE(input.start, std::max<int64_t>(position, 0));
    if (position > 0) {
      EXPECT_THAT(in_order(cluster.read("output").values), testing::Contains(std::to_string(position)));
    }
  }

  void check_table(int64_t point_ms) {
    const Replay table = cluster.read("table");
    std::map<std::string, std::string> expected;
    for (int64_t offset = 0; offset < table.end; ++offset) {
      const auto [key, is_tombstone] = table_write(offset);
      expected[key] = fmt::format("{:-<120}", offset);
      if (is_tombstone) expected.erase(key);
    }
    EXPECT_EQ(table.table, expected);
    if (const auto lost = applications.table_acknowledged_ms.find(table.end);
        lost != applications.table_acknowledged_ms.end()) {
      EXPECT_GE(lost->second, point_ms) << "offset " << lost->first << " was acknowledged before the point";
    }
  }

  void lose_and_restore();

  uint64_t seed;
  // A failback must come before the first site's segments expire.
  LostCluster cluster{3, seed,
                      fmt::format("moldau.remote.backup.interval.ms=200\nmoldau.remote.backup.retention.ms={}"
                                  "\ntransaction.state.log.num.partitions=3\n",
                                  seed % 2 == 0 ? 600'000 : 6'000)};
  runtime::simulated::World& world = cluster.world;
  LostCluster::Machine& clients = world.add_node("10.0.8.1");
  Applications applications{cluster};
  int checked_positions = 0;
};

void BusyCluster::lose_and_restore() {
  ASSERT_NO_FATAL_FAILURE(run_until_disaster());
  std::vector<runtime::simulated::Disk> first_site(3);
  const auto swap_sites = [&] {
    for (int id = 1; id <= 3; ++id) std::swap(cluster.machine(id).disk, first_site[static_cast<size_t>(id - 1)]);
  };
  swap_sites();
  ASSERT_NO_FATAL_FAILURE(restore_and_check());
  ASSERT_NO_FATAL_FAILURE(run_until_disaster());
  if (seed % 2 == 0) {
    swap_sites();
    cluster.start_all();
    ASSERT_NO_FATAL_FAILURE(cluster.follow_takeover_advice());
    ASSERT_NO_FATAL_FAILURE(run_until_disaster());
    EXPECT_EQ(cluster.points().back().generation, 3);
  }
  ASSERT_NO_FATAL_FAILURE(restore_and_check());
  EXPECT_GT(checked_positions, 0);
}

// An application that needs no link between brokers then overtakes each step of a cut many times.
void slow_down_links_of_first_broker(LostCluster& cluster) {
  for (const char* other : {"10.0.0.2", "10.0.0.3"})
    for (const auto& [from, to] : {std::pair("10.0.0.1", other), {other, "10.0.0.1"}})
      cluster.world.wire().set_faults(from, to, {.min_latency_us = 100'000, .max_latency_us = 100'000});
}

TEST(ConsistentCut, has_the_records_below_a_committed_offset) {
  LostCluster cluster(3, 1, "offsets.topic.replication.factor=1\n");
  cluster.create("input");
  cluster.assign("input", {1});
  cluster.commit_offset("relay", "input", 0);
  slow_down_links_of_first_broker(cluster);
  cluster.run_client([](Cluster& client) -> task<void> {
    client::Producer producer(client, {.linger_ms = 0});
    for (int64_t end = 1; end <= 600; ++end) {
      EXPECT_TRUE(co_await producer.send(record_of("input", "value")));
      co_await producer.flush();
      EXPECT_TRUE(co_await client::commit_offsets(client, "relay", {{{"input", 0}, end}}));
      co_await runtime::sleep_ms(10);
    }
    co_await producer.close();
  });
  cluster.recover();
  EXPECT_GT(cluster.committed_offset("relay"), 0);
  EXPECT_THAT(cluster.report.lowered_offsets, testing::IsEmpty());
}

TEST(ConsistentCut, has_the_records_that_were_deleted_after_a_later_commit) {
  LostCluster cluster(3, 1, "offsets.topic.replication.factor=1\n");
  cluster.create("input");
  cluster.assign("input", {1});
  constexpr int count = 600;
  cluster.write("input", count);
  cluster.commit_offset("relay", "input", 0);
  slow_down_links_of_first_broker(cluster);
  cluster.run_client([](Cluster& client) -> task<void> {
    for (int64_t offset = 1; offset < count; ++offset) {
      EXPECT_TRUE(co_await client::commit_offsets(client, "relay", {{{"input", 0}, offset}}));
      co_await LostCluster::send_delete_records(client, "input", offset);
      co_await runtime::sleep_ms(10);
    }
  });
  cluster.recover();
  const Replay input = cluster.read("input");
  EXPECT_GT(input.start, 0);
  EXPECT_LE(input.start, cluster.committed_offset("relay"));
}

TEST(ConsistentCut, holds_after_restores_and_a_failback) {
  uint64_t first = 1;  // these catch the mutants in tests/mutants/backup.toml
  uint64_t last = 14;
  if (const char* range = std::getenv("MOLDAU_CUT_SEEDS")) {  // NOLINT(concurrency-mt-unsafe)
    char* end = nullptr;
    first = std::strtoull(range, &end, 10);
    last = *end == '\0' ? first : std::strtoull(end + 2, nullptr, 10);
  }
  for (uint64_t seed = first; seed <= last && !HasFailure(); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    BusyCluster(seed).lose_and_restore();
  }
}

}  // namespace
}  // namespace moldau::tiers::test
