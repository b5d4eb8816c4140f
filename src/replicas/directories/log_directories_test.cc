// Multiple log directories: partition placement, and failed or missing directories.
#include "replicas/directories/log_directories_for_test.h"

namespace moldau::replicas {

using namespace server;

namespace {

TEST(LogDirectories, new_partitions_go_to_least_loaded_directory_and_are_assigned_in_metadata) {
  Machine machine;
  const Scenario checks = [](TestBroker& broker) -> task<void> {
    for (int32_t i = 0; i < 6; ++i) {
      const std::string log_dir = directory_of(broker, "t", i);
      EXPECT_NE(log_dir, "") << i;
      EXPECT_EQ(assigned_directory_of(broker, "t", i), log_dir) << i;
    }
    co_return;
  };
  machine.run([&](TestBroker& broker) -> task<void> {
    EXPECT_EQ(co_await move_replica(broker, "t", 0, "/b"), ErrorCode::unknown_topic_or_partition);
    co_await create(broker, "t", 6);
    co_await runtime::sleep_ms(100);
    int partitions_in_a = 0;
    for (int32_t i = 0; i < 6; ++i) partitions_in_a += directory_of(broker, "t", i) == "/a" ? 1 : 0;
    EXPECT_EQ(partitions_in_a, 3);
    EXPECT_EQ(directory_of(broker, "t", 0), "/b") << "the directory requested before topic creation must be used";
    co_await checks(broker);
  });
  machine.run(checks);
}

TEST(LogDirectories, failed_directory_takes_only_its_partitions_offline_and_is_reported) {
  Machine machine;
  machine.run([&](TestBroker& broker) -> task<void> {
    co_await create(broker, "t", 4);
    co_await runtime::sleep_ms(100);
    broker.broker().replicas.directories->find("/b")->files->health()->set_offline("injected failure");
    co_await runtime::sleep_ms(100);
    int offline = 0;
    for (int32_t i = 0; i < 4; ++i) {
      const bool is_in_failed_directory = directory_of(broker, "t", i) == "/b";
      offline += is_in_failed_directory ? 1 : 0;
      const ErrorCode expected = is_in_failed_directory ? ErrorCode::kafka_storage_error : ErrorCode::none;
      EXPECT_EQ(co_await produce(broker, "t", i, "x"), expected);
      const metadata::Topic* topic = broker.broker().replicas.first_shard().image->find_topic("t");
      EXPECT_EQ(topic->find(i)->leader, is_in_failed_directory ? -1 : 1) << i;
    }
    EXPECT_EQ(offline, 2);
    protocol::DescribeLogDirsRequest request;
    request.topics.reset();
    const auto log_dirs = co_await broker.send<protocol::DescribeLogDirsResponse>(request);
    for (const auto& directory : log_dirs.results)
      EXPECT_EQ(directory.error_code, directory.log_dir == "/b" ? ErrorCode::kafka_storage_error : ErrorCode::none);
    co_await create(broker, "later", 4);
    for (int32_t i = 0; i < 4; ++i) EXPECT_EQ(directory_of(broker, "later", i), "/a");
    for (int32_t i = 0; i < 4; ++i)
      if (directory_of(broker, "t", i) == "/a")
        EXPECT_EQ(co_await move_replica(broker, "t", i, "/b"), ErrorCode::kafka_storage_error);
  });
  // After a restart with the directory repaired, the node leads all partitions again.
  machine.run([&](TestBroker& broker) -> task<void> {
    for (int32_t i = 0; i < 4; ++i) EXPECT_EQ(co_await produce(broker, "t", i, "y"), ErrorCode::none) << i;
    co_return;
  });
}

TEST(LogDirectories, logs_in_missing_directory_are_not_replaced_by_empty_logs) {
  Machine machine;
  std::string log_dir;
  machine.run([&](TestBroker& broker) -> task<void> {
    co_await create(broker, "t", 2);
    co_await runtime::sleep_ms(100);
    for (int32_t i = 0; i < 2; ++i) EXPECT_EQ(co_await produce(broker, "t", i, "x"), ErrorCode::none);
    log_dir = directory_of(broker, "t", 1);
  });
  const std::string other = log_dir == "/a" ? "/b" : "/a";
  // Restart with an empty disk instead of the directory that holds partition 1.
  machine.run(
      [&](TestBroker& broker) -> task<void> {
        EXPECT_EQ(directory_of(broker, "t", 1), "");
        EXPECT_EQ(co_await produce(broker, "t", 1, "y"), ErrorCode::kafka_storage_error);
        EXPECT_EQ(co_await produce(broker, "t", 0, "y"), ErrorCode::none);
      },
      {"log.dirs=" + other + ",/empty", "metadata.log.dir=/m"});
  machine.run([&](TestBroker& broker) -> task<void> {
    EXPECT_EQ(find(broker, "t", 1)->log().log_end_offset(), Offset(1));
    EXPECT_EQ(co_await produce(broker, "t", 1, "z"), ErrorCode::none);
    EXPECT_EQ(find(broker, "t", 0)->log().log_end_offset(), Offset(2));
  });
}

TEST(LogDirectories, log_creation_is_retried_after_disk_full_and_shutdown_is_not_marked_clean) {
  Machine machine;
  constexpr int32_t partitions = 60;
  const auto count_unopened = [](TestBroker& broker) {
    int count = 0;
    for (int32_t i = 0; i < partitions; ++i) count += find(broker, "t", i) == nullptr ? 1 : 0;
    return count;
  };
  machine.run(
      [&](TestBroker& broker) -> task<void> {
        machine.node.disk.capacity_bytes = machine.node.disk.used_bytes() + 6000;
        co_await create(broker, "t", partitions);
        EXPECT_GT(count_unopened(broker), 0);
        for (int32_t i = 0; i < partitions; ++i) {
          if (find(broker, "t", i) != nullptr) continue;
          EXPECT_EQ(co_await produce(broker, "t", i, "x"), ErrorCode::kafka_storage_error);
          break;
        }
        machine.node.disk.capacity_bytes = UINT64_MAX;
        co_await runtime::sleep_ms(6000);
        EXPECT_EQ(count_unopened(broker), 0);
        for (int32_t i = 0; i < partitions; ++i) EXPECT_EQ(co_await produce(broker, "t", i, "x"), ErrorCode::none) << i;
      },
      two_directories_without_sleep);
  runtime::FileStatus status;
  const bool a_is_clean = machine.node.disk.status("/a/.kafka_cleanshutdown", status) == 0;
  const bool b_is_clean = machine.node.disk.status("/b/.kafka_cleanshutdown", status) == 0;
  EXPECT_FALSE(a_is_clean && b_is_clean);
}

// Expects startup with these directories to fail with `message` and change nothing.
void expect_startup_failure(Machine& machine, const std::string& log_dirs, const std::string& metadata_log_dir,
                            const std::string& message) {
  bool done = false;
  machine.world.boot(machine.node, [&](runtime::Environment& environment) -> task<void> {
    return [](runtime::Environment& env, std::vector<std::string> overrides, std::string expected,
              bool& ended) -> task<void> {
      auto node = std::make_unique<server::Node>(env, test_config(overrides));
      const auto started = co_await node->start();
      EXPECT_FALSE(started);
      if (!started) EXPECT_EQ(started.error(), expected);
      co_await node->stop();
      EXPECT_TRUE(co_await env.files().status("/a/.kafka_cleanshutdown"));
      EXPECT_FALSE(co_await env.files().status("/new"));
      ended = true;
    }(environment, {"log.dirs=" + log_dirs, "metadata.log.dir=" + metadata_log_dir}, message, done);
  });
  EXPECT_TRUE(machine.world.run_until([&] { return done; }, 60'000'000));
}

TEST(LogDirectories, duplicate_directory_fails_startup_without_side_effects) {
  Machine machine;
  machine.run([](TestBroker&) -> task<void> { co_return; });
  expect_startup_failure(machine, "/new,/a,/b,/a/", "/m", "log.dirs lists /a twice: remove the duplicate");
  expect_startup_failure(machine, "/new,/a,/b,/x/.././a", "/m",
                         "log.dirs lists the same directory twice, as /a and as /x/.././a: remove the duplicate");
  expect_startup_failure(machine, "/new,/new/.,/a", "/m",
                         "log.dirs lists the same directory twice, as /new and as /new/.: remove the duplicate");
  expect_startup_failure(machine, "/new,/a,/b", "/./a",
                         "metadata.log.dir: /./a is the directory that log.dirs lists as /a: set metadata.log.dir=/a");
}

}  // namespace
}  // namespace moldau::replicas
