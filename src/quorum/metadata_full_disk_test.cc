// Tests for a full metadata log disk: failed changes are never acknowledged, and writes resume once space is freed.
#include <set>

#include "replicas/directories/log_directories_for_test.h"

namespace moldau::quorum {

using namespace replicas;
using namespace server;

namespace {

const std::vector<std::string> single_log_dir_config = {"log.dirs=/a", "metadata.log.dir=/a"};

task<ErrorCode> try_create_topic(TestBroker& broker, std::string topic) {
  protocol::CreateTopicsRequest request;
  auto& new_topic = request.topics.emplace_back();
  new_topic.name = topic;
  new_topic.num_partitions = 1;
  new_topic.replication_factor = 1;
  co_return (co_await broker.send<protocol::CreateTopicsResponse>(std::move(request))).topics.at(0).error_code;
}

task<ErrorCode> try_set_retention(TestBroker& broker, std::string topic, std::string value) {
  protocol::IncrementalAlterConfigsRequest request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = 2;
  resource.resource_name = topic;
  auto& config = resource.configs.emplace_back();
  config.name = "retention.ms";
  config.value = value;
  co_return (co_await broker.send<protocol::IncrementalAlterConfigsResponse>(std::move(request)))
      .responses.at(0)
      .error_code;
}

std::string retention_of(TestBroker& broker, const std::string& topic) {
  const auto& configs =
      broker.broker().replicas.first_shard().image->find_configs(metadata::ResourceType::topic, topic);
  const auto found = configs.find("retention.ms");
  return found == configs.end() ? "" : found->second;
}

TEST(MetadataOnAFullDisk, acknowledged_changes_persist_and_others_are_rejected) {
  Machine machine;
  std::set<std::string> created_topics = {"t"};
  std::string retention;
  int rejected = 0;
  machine.run(
      [&](TestBroker& broker) -> task<void> {
        co_await create(broker, "t", 1);
        for (uint64_t free_bytes = 0; free_bytes < 3000; free_bytes += 23) {
          machine.node.disk.capacity_bytes = machine.node.disk.used_bytes() + free_bytes;
          const std::string topic = fmt::format("topic-{}", free_bytes);
          const ErrorCode create_error = co_await try_create_topic(broker, topic);
          if (create_error == ErrorCode::none) created_topics.insert(topic);
          const std::string value = std::to_string(1'000'000 + free_bytes);
          const ErrorCode alter_error = co_await try_set_retention(broker, "t", value);
          if (alter_error == ErrorCode::none) retention = value;
          for (const ErrorCode error : {create_error, alter_error}) {
            EXPECT_TRUE(error == ErrorCode::none || error == ErrorCode::kafka_storage_error) << error_name(error);
            rejected += error == ErrorCode::none ? 0 : 1;
          }
          EXPECT_EQ(broker.broker().replicas.first_shard().image->find_topic(topic) != nullptr,
                    create_error == ErrorCode::none)
              << topic;
          EXPECT_EQ(retention_of(broker, "t"), retention);
          machine.node.disk.capacity_bytes = UINT64_MAX;
        }
        // Space is available again, and no restart is needed.
        co_await create(broker, "later", 1);
        created_topics.insert("later");
      },
      single_log_dir_config);
  EXPECT_GT(rejected, 10);
  EXPECT_GT(created_topics.size(), 10u);
  machine.run(
      [&](TestBroker& broker) -> task<void> {
        std::set<std::string> found;
        for (const auto& [id, topic] : broker.broker().replicas.first_shard().image->topics_by_id)
          found.insert(topic->name);
        EXPECT_EQ(found, created_topics);
        EXPECT_EQ(retention_of(broker, "t"), retention);
        co_return;
      },
      single_log_dir_config);
}

}  // namespace
}  // namespace moldau::quorum
