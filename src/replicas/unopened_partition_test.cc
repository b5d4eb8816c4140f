// A partition whose log cannot be opened is offline, keeps its files and checkpoints, and does not affect others.
#include "replicas/directories/log_directories_for_test.h"

namespace moldau::replicas {

using namespace server;

namespace {

const std::vector<std::string> single_directory = {"log.dirs=/a", "metadata.log.dir=/a"};

// Creates topic "t" with two partitions of three records each, and deletes the first two records of partition 0.
void prepare(Machine& machine) {
  machine.run(
      [](TestBroker& broker) -> task<void> {
        co_await create(broker, "t", 2);
        for (int32_t partition = 0; partition < 2; ++partition)
          for (int i = 0; i < 3; ++i) EXPECT_EQ(co_await produce(broker, "t", partition, "x"), ErrorCode::none);
        co_await delete_records(broker, "t", 0, 2);
      },
      single_directory);
}

TEST(UnopenedPartition, a_log_written_by_a_newer_release_stays_unchanged_and_keeps_its_log_start) {
  Machine machine;
  prepare(machine);
  const std::string path = "/a/t-0/00000000000000000000.log";
  runtime::simulated::InodePtr file;
  ASSERT_EQ(machine.node.disk.find(path, file), 0);
  const Bytes before = file->cached;
  protocol::BatchBuilder builder(protocol::BatchOptions{});
  builder.append(1'750'000'000'000, std::nullopt, as_bytes("x"));
  Bytes newer_format_batch = builder.finish();
  protocol::patch_base_offset(newer_format_batch, Offset(3));
  newer_format_batch[16] = std::byte{3};
  ASSERT_EQ(machine.node.disk.write(*file, before.size(), newer_format_batch, 0), 0);
  const Bytes modified_segment = file->cached;
  for (int i = 0; i < 2; ++i) {  // first after a clean shutdown, then after a shutdown with this log unopened
    machine.run(
        [](TestBroker& broker) -> task<void> {
          EXPECT_EQ(find(broker, "t", 0), nullptr);
          EXPECT_EQ(co_await produce(broker, "t", 0, "y"), ErrorCode::kafka_storage_error);
          EXPECT_EQ(co_await produce(broker, "t", 1, "y"), ErrorCode::none);
          co_await runtime::sleep_ms(200'000);  // until the checkpoints have been written
        },
        single_directory);
    EXPECT_EQ(file->cached, modified_segment);
  }
  ASSERT_EQ(machine.node.disk.truncate(*file, before.size(), 0), 0);
  machine.run(
      [](TestBroker& broker) -> task<void> {
        EXPECT_NE(find(broker, "t", 0), nullptr);
        if (find(broker, "t", 0) == nullptr) co_return;
        EXPECT_EQ(find(broker, "t", 0)->log().log_start_offset(), Offset(2)) << "deleted records are visible again";
        EXPECT_EQ(find(broker, "t", 0)->log().log_end_offset(), Offset(3));
        EXPECT_EQ(co_await produce(broker, "t", 0, "z"), ErrorCode::none);
      },
      single_directory);
}

TEST(UnopenedPartition, a_topic_with_the_name_of_a_stray_log_starts_at_offset_zero) {
  Machine machine;
  const std::vector<std::string> both_directories = {"log.dirs=/a,/b", "metadata.log.dir=/m"};
  std::string log_dir;
  machine.run(
      [&](TestBroker& broker) -> task<void> {
        co_await create(broker, "t", 1);
        for (int i = 0; i < 3; ++i) EXPECT_EQ(co_await produce(broker, "t", 0, "x"), ErrorCode::none);
        co_await delete_records(broker, "t", 0, 2);
        log_dir = directory_of(broker, "t", 0);
      },
      both_directories);
  // The topic is deleted while its directory is missing.
  machine.run([](TestBroker& broker) -> task<void> { co_await delete_topic(broker, "t"); },
              {"log.dirs=" + std::string(log_dir == "/a" ? "/b" : "/a"), "metadata.log.dir=/m"});
  machine.run(
      [&](TestBroker& broker) -> task<void> {
        EXPECT_EQ(co_await move_replica(broker, "t", 0, log_dir), ErrorCode::unknown_topic_or_partition);
        co_await create(broker, "t", 1);
        EXPECT_EQ(directory_of(broker, "t", 0), log_dir);
        EXPECT_EQ(find(broker, "t", 0)->log_end_offset(), Offset(0));
        EXPECT_EQ(co_await produce(broker, "t", 0, "x"), ErrorCode::none);
        EXPECT_EQ(find(broker, "t", 0)->log().log_start_offset(), Offset(0));
        EXPECT_EQ(find(broker, "t", 0)->log().log_end_offset(), Offset(1));
      },
      both_directories);
}

}  // namespace
}  // namespace moldau::replicas
