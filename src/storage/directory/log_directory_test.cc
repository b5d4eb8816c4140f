#include "storage/directory/log_directory.h"

#include <gtest/gtest.h>

#include "storage/memory_world_for_test.h"

namespace moldau::storage::test {
namespace {

TEST(PartitionDirectory, name_is_split_at_the_last_dash) {
  EXPECT_EQ(parse_partition_directory("a-b-12"), (PartitionDirectory{"a-b", 12, PartitionDirectoryKind::live}));
  EXPECT_EQ(parse_partition_directory("a.b-0.0eeba455d592462a8f6c375799be8405-delete"),
            (PartitionDirectory{"a.b", 0, PartitionDirectoryKind::deleted}));
  for (const char* invalid :
       {"", "-1", "a", "a-", "a-b", "a--", "lost+found", "a-0-delete", "a-0.-delete", "a-99999999999"})
    EXPECT_EQ(parse_partition_directory(invalid), std::nullopt) << invalid;
}

TEST(PartitionDirectory, deletion_name_truncates_a_long_topic_name) {
  const std::string topic(249, 'x');
  const std::string unique(32, 'a');
  const std::string name = partition_directory_name(topic, 10, PartitionDirectoryKind::deleted, unique);
  EXPECT_EQ(name.size(), 255U);
  EXPECT_EQ(parse_partition_directory(name)->partition, 10);
}

TEST(LogDirectory, persists_checkpoints_and_the_clean_shutdown_marker) {
  MemoryEnvironment environment;
  {
    auto directory = now(LogDirectory::open(environment, "/data/"));
    ASSERT_TRUE(directory);
    EXPECT_TRUE((*directory)->is_empty());
    EXPECT_FALSE((*directory)->had_clean_shutdown());
    environment.disk.directories.insert("/data/t-1");
    environment.disk.directories.insert("/data/__cluster_metadata-0");
    environment.disk.directories.insert("/data/lost+found");
    ASSERT_TRUE(now((*directory)->write_checkpoint(Checkpoint::recovery_points, {{"t", 1, Offset(5)}})));
    ASSERT_TRUE(now((*directory)->write_checkpoint(Checkpoint::high_watermarks, {{"t", 1, Offset(7)}})));
    ASSERT_TRUE(now((*directory)->mark_clean_shutdown(19)));
    EXPECT_EQ(as_text(environment.disk.bytes_of("/data/.kafka_cleanshutdown")), "{\"version\":0,\"brokerEpoch\":19}");
  }
  auto directory = now(LogDirectory::open(environment, "/data"));
  ASSERT_TRUE(directory);
  EXPECT_TRUE((*directory)->had_clean_shutdown());
  EXPECT_EQ((*directory)->previous_broker_epoch(), 19);
  EXPECT_TRUE(environment.disk.files.contains("/data/.kafka_cleanshutdown")) << "a failed startup must keep the marker";
  ASSERT_TRUE(now((*directory)->begin_run(1, 2)));
  EXPECT_FALSE(environment.disk.files.contains("/data/.kafka_cleanshutdown"));
  ASSERT_EQ((*directory)->discovered_partitions().size(), 1U);
  LogOptions options;
  options.topic = "t";
  options.partition = 1;
  (*directory)->fill_log_options(options);
  EXPECT_EQ(options.directory, "/data/t-1");
  EXPECT_EQ(options.recovery_point, Offset(5));
  EXPECT_EQ(options.high_watermark, Offset(7));
  EXPECT_EQ(options.log_start_offset, Offset(0));
}

TEST(LogDirectory, is_locked_by_one_process) {
  MemoryEnvironment environment;
  const auto first = now(LogDirectory::open(environment, "/data"));
  ASSERT_TRUE(first);
  const auto second = now(LogDirectory::open(environment, "/data"));
  ASSERT_FALSE(second);
  EXPECT_NE(second.error().message.find(".lock"), std::string::npos);
}

TEST(LogDirectory, reserves_disk_space_for_internal_use) {
  MemoryEnvironment environment;
  const auto directory = now(LogDirectory::open(environment, "/data"));
  ASSERT_TRUE(directory);
  const DirectoryHealthPtr health = (*directory)->health();
  EXPECT_TRUE(health->try_reserve_space(INT32_MAX)) << "free space is unlimited until the first measurement";
  environment.disk.total_space_bytes = 1'000'000;
  environment.disk.free_space_bytes = 10'100;
  now((*directory)->update_free_space());
  EXPECT_TRUE(health->try_reserve_space(60));
  EXPECT_FALSE(health->try_reserve_space(60)) << "appends since the measurement must count";
  EXPECT_FALSE(health->try_reserve_space(1)) << "a small append overtook a larger append";
  EXPECT_FALSE(health->has_free_space());
  now((*directory)->update_free_space());
  EXPECT_TRUE(health->try_reserve_space(100));
  environment.disk.total_space_bytes = environment.disk.free_space_bytes = 1'000'000'000'000;
  now((*directory)->update_free_space());
  EXPECT_TRUE(health->try_reserve_space(1'000'000'000'000 - 64 * 1024 * 1024));
  EXPECT_FALSE(health->try_reserve_space(1));
}

TEST(LogDirectory, failed_write_prevents_the_clean_shutdown_marker) {
  MemoryEnvironment environment;
  const auto directory = now(LogDirectory::open(environment, "/data"));
  ASSERT_TRUE(directory);
  environment.disk.free_space_bytes = 0;
  EXPECT_FALSE(now((*directory)->write_checkpoint(Checkpoint::recovery_points, {{"t", 1, Offset(5)}})));
  EXPECT_FALSE((*directory)->health()->is_offline());
  environment.disk.free_space_bytes = INT64_MAX;
  EXPECT_FALSE(now((*directory)->mark_clean_shutdown(19)));
  EXPECT_FALSE(environment.disk.files.contains("/data/.kafka_cleanshutdown"));
}

}  // namespace
}  // namespace moldau::storage::test
