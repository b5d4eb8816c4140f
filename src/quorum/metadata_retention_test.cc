// Tests that the metadata log stays bounded: snapshots replace old records, and old snapshots are deleted (KIP-630).
#include "replicas/directories/log_directories_for_test.h"

namespace moldau::quorum {

using namespace replicas;
using namespace server;

namespace {

const std::vector<std::string> small_log_config = {"log.dirs=/a", "metadata.log.dir=/a", "metadata.log.segment.ms=5000",
                                                   "metadata.log.max.record.bytes.between.snapshots=20000",
                                                   "metadata.max.retention.bytes=60000"};

struct MetadataDiskUsage {
  uint64_t bytes = 0;
  size_t files = 0;
  size_t snapshots = 0;
  bool has_first_segment = false;
};

task<MetadataDiskUsage> measure_disk_usage(runtime::FileSystem& files) {
  const std::string directory = "/a/__cluster_metadata-0";
  MetadataDiskUsage found;
  const auto entries = co_await files.list(directory);
  if (!entries) co_return found;
  for (const runtime::DirectoryEntry& entry : *entries) {
    ++found.files;
    if (entry.name.ends_with(".checkpoint")) ++found.snapshots;
    if (entry.name == "00000000000000000000.log") found.has_first_segment = true;
    const auto status = co_await files.status(directory + "/" + entry.name);
    // Skip index files, whose size is mostly preallocated space.
    if (status && !entry.name.ends_with("index")) found.bytes += status->size_bytes;
  }
  co_return found;
}

task<void> set_retention(TestBroker& broker, std::string value) {
  protocol::IncrementalAlterConfigsRequest request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = 2;
  resource.resource_name = "t";
  auto& config = resource.configs.emplace_back();
  config.name = "retention.ms";
  config.value = std::move(value);
  const auto response = co_await broker.send<protocol::IncrementalAlterConfigsResponse>(std::move(request));
  EXPECT_EQ(response.responses.at(0).error_code, protocol::ErrorCode::none);
}

std::string retention_of(TestBroker& broker) {
  const auto& configs = broker.broker().replicas.first_shard().image->find_configs(metadata::ResourceType::topic, "t");
  const auto found = configs.find("retention.ms");
  return found == configs.end() ? "" : found->second;
}

TEST(MetadataRetention, disk_usage_stays_bounded_and_state_survives_restart) {
  Machine machine;
  int64_t value = 1'000'000;
  for (int run = 0; run < 3; ++run) {
    machine.run(
        [&](TestBroker& broker) -> task<void> {
          if (run == 0) co_await create(broker, "t", 1);
          if (run > 0) EXPECT_EQ(retention_of(broker), std::to_string(value));
          // About 300 kB of records, in three minutes.
          for (int change = 0; change < 2'000; ++change) {
            co_await set_retention(broker, std::to_string(++value));
            co_await runtime::sleep_ms(100);
          }
          // Deleted segments are removed after a one-minute delay.
          co_await runtime::sleep_ms(120'000);
          const MetadataDiskUsage found = co_await measure_disk_usage(broker.broker().replicas.environment.files());
          EXPECT_LT(found.bytes, 100'000u);
          EXPECT_LT(found.files, 60u);
          EXPECT_GE(found.snapshots, 1u);
          EXPECT_FALSE(found.has_first_segment);
        },
        small_log_config);
  }
}

}  // namespace
}  // namespace moldau::quorum
