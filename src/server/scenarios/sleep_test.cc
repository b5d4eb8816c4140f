// Idle partitions sleep, and nothing that a client or an operator relies on changes with that.
#include "client/admin/configs.h"
#include "client/transactional_producer.h"
#include "server/orders_for_test.h"
#include "storage/seal.h"

namespace moldau::server {
namespace {

using runtime::simulated::InodePtr;

struct Sleep : ::testing::Test {
  static constexpr int64_t second_us = TestCluster::second_us;
  static constexpr auto directory = "/data/orders-0";
  static constexpr auto segment = "/data/orders-0/00000000000000000000.log";

  void create(int16_t replicas, std::vector<std::pair<std::string, std::string>> configs = {}) {
    for (const int id : {1, 2, 3}) cluster.machine(id).disk.max_preallocation_bytes = 4096;
    ASSERT_TRUE(cluster.run_until_ready());
    cluster.run_client([&](Cluster& client) { return create_orders_topic(client, replicas, 1, configs); });
  }
  void write(int count) {
    const auto from = static_cast<int>(sent.acknowledged.size());
    cluster.run_client([&](Cluster& client) { return produce(client, from, count, sent); });
    EXPECT_EQ(sent.failures, 0);
  }
  // What the node's seal says of the log.
  std::optional<storage::SealEntry> sealed(int id) {
    InodePtr file;
    EXPECT_EQ(cluster.machine(id).disk.find("/data/.moldau_seal", file), 0);
    const storage::DirectorySeal seal = storage::decode_seal(as_text(file->cached)).value();
    const storage::SealEntry* entry = seal.find(topic, 0);
    return entry == nullptr ? std::nullopt : std::optional(*entry);
  }
  bool sleeps(int id) { return sealed(id) && sealed(id)->summary != nullptr; }
  void let_fall_asleep(std::vector<int> ids = {1, 2, 3}) {
    for (int seconds = 0; seconds < 400 && !std::ranges::all_of(ids, [this](int id) { return sleeps(id); }); ++seconds)
      cluster.world.run_for(second_us);
    for (const int id : ids) ASSERT_TRUE(sleeps(id)) << "node " << id;
  }
  void stop(int id) {
    cluster.request_stop(id);
    ASSERT_TRUE(cluster.world.run_until([&] { return !cluster.machine(id).is_running(); }, 60 * second_us));
  }
  void start(std::vector<int> ids) {
    for (const int id : ids) cluster.start(id);
    ASSERT_TRUE(cluster.run_until_ready());
  }
  int leader() {
    int id = -1;
    cluster.run_client([&](Cluster& client) -> task<void> { id = co_await leader_of(client); });
    return id;
  }
  void expect_isr(size_t size) {
    cluster.run_client([size](Cluster& client) { return wait_for_isr(client, size); });
  }
  void expect_all_records() {
    cluster.run_client([&](Cluster& client) -> task<void> {
      EXPECT_EQ(co_await read_all(client, sent.acknowledged.size()), sent.acknowledged);
    });
  }
  bool has_files(int id) { return !cluster.machine(id).disk.files(directory).empty(); }
  // The file operations in the partition's directory from now on.
  std::shared_ptr<std::vector<std::string>> watch_files() {
    const auto operations = std::make_shared<std::vector<std::string>>();
    cluster.world.set_trace_sink([operations](const std::string& event) {
      if (event.contains(directory)) operations->push_back(event);
    });
    return operations;
  }
  void restart_in_every_way() {
    for (const int id : {1, 2, 3}) {
      stop(id);
      start({id});
      expect_isr(3);
    }
    cluster.kill(leader());
    cluster.world.run_for(15 * second_us);
    for (const int id : {1, 2, 3})
      if (!cluster.machine(id).is_running()) start({id});
    expect_isr(3);
    for (const int id : {1, 2, 3}) cluster.world.crash(cluster.machine(id));
    start({1, 2, 3});
    expect_isr(3);
  }

  TestCluster cluster{3, 1, "log.retention.check.interval.ms=3600000\nlog.cleaner.backoff.ms=500\n"};
  ProduceResults sent;
};

TEST_F(Sleep, a_topic_has_no_files_until_its_first_record) {
  create(3);
  cluster.run_client([](Cluster& client) -> task<void> { EXPECT_TRUE((co_await read_all(client, 1)).empty()); });
  restart_in_every_way();
  for (const int id : {1, 2, 3}) EXPECT_FALSE(has_files(id));
  write(1);
  for (const int id : {1, 2, 3}) EXPECT_TRUE(has_files(id));
  expect_all_records();
}

TEST_F(Sleep, no_restart_or_failover_touches_a_sleeping_log) {
  create(3);
  write(5);
  let_fall_asleep();
  const auto operations = watch_files();
  restart_in_every_way();
  EXPECT_THAT(*operations, testing::IsEmpty());
  write(5);
  EXPECT_THAT(*operations, testing::Not(testing::IsEmpty()));
  expect_all_records();
  for (const int id : {1, 2, 3}) EXPECT_THAT(cluster.problems(id), testing::IsEmpty());
}

TEST_F(Sleep, a_consumer_at_the_end_does_not_keep_it_awake_and_gets_the_next_record) {
  create(3);
  write(1);
  std::map<int64_t, std::string> received;
  cluster.spawn_client([&received](Cluster& client) -> task<void> {
    client::Fetcher fetcher(client, {});
    fetcher.assign({topic, 0}, 0);
    while (received.size() < 2) {
      const auto polled = co_await fetcher.poll(500);
      for (const auto& partition : polled.value())
        for (const auto& record : partition.records) received[record.offset] = std::string(as_text(*record.value));
    }
  });
  let_fall_asleep();
  write(1);
  EXPECT_TRUE(cluster.world.run_until([&] { return received == sent.acknowledged; }, second_us / 2));
  cluster.world.run_for(second_us);
}

TEST_F(Sleep, a_crash_just_after_waking_loses_nothing) {
  create(1, {{"moldau.durable.acks", "true"}});
  const int id = leader();
  for (int round = 0; round < 3; ++round) {
    write(2);
    cluster.world.crash(cluster.machine(id));
    start({id});
    write(1);
    EXPECT_EQ(sent.acknowledged.rbegin()->first, 3 * round + 2);
    let_fall_asleep({id});
  }
  expect_all_records();
}

TEST_F(Sleep, a_follower_that_was_away_catches_up) {
  create(3);
  write(2);
  let_fall_asleep();
  const int follower = leader() % 3 + 1;
  stop(follower);
  write(2);
  let_fall_asleep({leader()});
  start({follower});
  expect_isr(3);
  let_fall_asleep();
  EXPECT_EQ(sealed(follower)->summary->end, Offset(4));
}

TEST_F(Sleep, retention_wakes_it_when_a_segment_expires) {
  create(3, {{"retention.ms", "300000"}});
  write(3);
  let_fall_asleep();
  const auto operations = watch_files();
  cluster.world.run_for(200 * second_us);
  EXPECT_THAT(*operations, testing::IsEmpty());
  cluster.world.run_for(100 * second_us);
  let_fall_asleep();
  for (const int id : {1, 2, 3}) EXPECT_EQ(sealed(id)->summary->start, Offset(3));
}

TEST_F(Sleep, a_shorter_retention_applies_to_it) {
  create(1);
  const int id = leader();
  write(3);
  let_fall_asleep({id});
  cluster.run_client([](Cluster& client) -> task<void> {
    EXPECT_TRUE(co_await client::alter_topic_configs(client, topic, {{"retention.bytes", "0"}}, false));
  });
  cluster.world.run_for(5 * second_us);
  InodePtr file;
  EXPECT_EQ(cluster.machine(id).disk.find(segment, file), ENOENT);
}

TEST_F(Sleep, deleting_it_removes_its_files_and_a_new_topic_starts_empty) {
  create(3);
  write(3);
  let_fall_asleep();
  cluster.run_client([](Cluster& client) -> task<void> { EXPECT_TRUE(co_await client::delete_topic(client, topic)); });
  cluster.world.run_for(70 * second_us);
  for (const int id : {1, 2, 3}) {
    EXPECT_THAT(cluster.machine(id).disk.files("/data"), testing::Not(testing::Contains(testing::HasSubstr(topic))));
    EXPECT_FALSE(sealed(id));
  }
  sent = {};
  create(3);
  write(1);
  EXPECT_EQ(sent.acknowledged.begin()->first, 0);
}

TEST_F(Sleep, a_lost_directory_is_told_from_one_that_never_existed) {
  create(3, {{"min.insync.replicas", "2"}});
  write(3);
  let_fall_asleep();
  for (const int id : {1, 2, 3}) stop(id);
  for (const std::string& path : cluster.machine(3).disk.files(directory))
    ASSERT_EQ(cluster.machine(3).disk.remove(path), 0);
  ASSERT_EQ(cluster.machine(3).disk.remove(directory), 0);
  start({3});
  cluster.world.run_for(5 * second_us);
  EXPECT_THAT(cluster.problems(3), testing::Contains(testing::HasSubstr("the log is missing")));
  start({1, 2});
  expect_isr(3);
  expect_all_records();
}

TEST_F(Sleep, a_leader_that_wakes_without_its_records_makes_way) {
  create(3);
  write(4);
  let_fall_asleep();
  const int id = leader();
  InodePtr file;
  ASSERT_EQ(cluster.machine(id).disk.find(segment, file), 0);
  ASSERT_EQ(cluster.machine(id).disk.truncate(*file, file->cached.size() / 2, 0), 0);
  write(1);
  EXPECT_EQ(sent.acknowledged.size(), 5U);
  EXPECT_NE(leader(), id);
  expect_isr(3);
  expect_all_records();
}

TEST_F(Sleep, the_scrubber_finds_and_repairs_corruption_in_it) {
  create(3);
  write(4);
  let_fall_asleep();
  const int id = leader() % 3 + 1;
  InodePtr file;
  ASSERT_EQ(cluster.machine(id).disk.find(segment, file), 0);
  const Bytes intact = file->cached;
  cluster.machine(id).disk.flip_bit(segment, intact.size() - 2, 0);
  cluster.run_client([](Cluster& client) -> task<void> {
    EXPECT_TRUE(co_await client::alter_broker_configs(client, std::nullopt, {{"moldau.scrub.interval.ms", "10000"}}));
  });
  cluster.world.run_for(60 * second_us);
  ASSERT_EQ(cluster.machine(id).disk.find(segment, file), 0);
  EXPECT_EQ(file->cached, intact);
}

TEST_F(Sleep, can_be_switched_off) {
  create(3);
  cluster.run_client([](Cluster& client) -> task<void> {
    EXPECT_TRUE(co_await client::alter_broker_configs(client, std::nullopt, {{"moldau.partition.sleep.ms", "-1"}}));
  });
  cluster.world.run_for(100 * second_us);
  for (const int id : {1, 2, 3}) EXPECT_TRUE(has_files(id) && !sleeps(id));
}

// One node whose clients hold nearly all the logs that its memory allows, and a sleeping topic.
struct CrowdedSleep : ::testing::Test {
  static constexpr int64_t second_us = TestCluster::second_us;

  void SetUp() override {
    cluster.kill(1);
    cluster.machine(1).shard_count = 1;
    cluster.machine(1).memory_limit_bytes = 32 << 20;  // about 850 open logs
    cluster.machine(1).disk.max_preallocation_bytes = 4096;
    cluster.start(1);
    ASSERT_TRUE(cluster.run_until_ready());
  }
  // Creates the topic, and writes a record to each partition. An open transaction keeps them awake.
  void fill(std::string name, int32_t partitions, bool should_stay_awake) {
    cluster.run_client([&](Cluster& client) -> task<void> {
      EXPECT_TRUE(
          co_await client::create_topic(client, {.name = name, .partitions = partitions, .replication_factor = 1}));
      co_await runtime::sleep_ms(1000);
      client::TransactionalProducer producer(client, {.transactional_id = name, .timeout_ms = 900'000});
      EXPECT_TRUE(co_await producer.init());
      producer.begin();
      for (int32_t i = 0; i < partitions; ++i)
        EXPECT_TRUE(co_await producer.send({.topic = name, .partition = i, .value = to_bytes("value")}));
      EXPECT_TRUE(co_await producer.flush());
      if (!should_stay_awake) {
        EXPECT_TRUE(co_await producer.commit());
      }
      co_await producer.close();
    });
    cluster.world.run_for(5 * second_us);
  }
  void expire_orders() {
    cluster.run_client([](Cluster& client) -> task<void> {
      const std::vector<client::ConfigChange> changes{{"retention.bytes", "0"}, {"file.delete.delay.ms", "3600000"}};
      EXPECT_TRUE(co_await client::alter_topic_configs(client, topic, changes, false));
    });
  }
  bool has_first_segment(std::string_view name, int32_t partition) {
    InodePtr file;
    return cluster.machine(1).disk.find(fmt::format("/data/{}-{}/{:020}.log", name, partition, 0), file) == 0;
  }

  TestCluster cluster{1, 1,
                      "moldau.partition.sleep.ms=100\ntransaction.state.log.num.partitions=1\n"
                      "transaction.state.log.replication.factor=1\ntransaction.state.log.min.isr=1\n"
                      "offsets.topic.replication.factor=1\n"};
};

TEST_F(CrowdedSleep, retention_goes_on_and_leaves_the_clients_their_logs) {
  constexpr int32_t partitions = 120;
  fill(topic, partitions, false);
  fill("busy", 800, true);
  expire_orders();
  fill("late", 40, true);
  cluster.world.run_for(10 * second_us);
  for (int32_t i = 0; i < partitions; ++i) ASSERT_FALSE(has_first_segment(topic, i)) << i;
  EXPECT_THAT(cluster.problems(1), testing::IsEmpty());
}

TEST_F(CrowdedSleep, logs_that_only_wait_for_their_deleted_files_make_way_for_clients) {
  fill(topic, 800, false);
  expire_orders();
  cluster.world.run_for(10 * second_us);
  fill("busy", 800, true);
  cluster.world.run_for(10 * second_us);
  EXPECT_THAT(cluster.problems(1), testing::IsEmpty());
}

TEST_F(CrowdedSleep, work_that_finds_no_room_is_reported_and_starts_when_there_is_some) {
  constexpr int32_t partitions = 120;
  fill(topic, partitions, false);
  fill("busy", 800, true);
  cluster.run_client([](Cluster& client) -> task<void> {
    EXPECT_TRUE(
        co_await client::create_topic(client, {.name = "due", .partitions = partitions, .replication_factor = 1}));
    EXPECT_TRUE(co_await client::alter_topic_configs(client, topic, {{"moldau.schedule.target", "due"}}, false));
  });
  cluster.world.run_for(310 * second_us);  // schedules stay awake, so the first ones have used up the reserve
  EXPECT_THAT(cluster.problems(1), testing::Contains(testing::HasSubstr("has been behind for 5 minutes")));
  cluster.run_client([](Cluster& client) -> task<void> { EXPECT_TRUE(co_await client::delete_topic(client, "busy")); });
  cluster.world.run_for(30 * second_us);
  for (int32_t i = 0; i < partitions; ++i) ASSERT_TRUE(has_first_segment("due", i)) << i;
  EXPECT_THAT(cluster.problems(1), testing::IsEmpty());
}

}  // namespace
}  // namespace moldau::server
