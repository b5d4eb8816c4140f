// cordoned.log.dirs: where new partitions are placed, and which requests are rejected.
#include "replicas/directories/log_directories_for_test.h"

namespace moldau::replicas {

using namespace server;

namespace {

struct CordonResult {
  ErrorCode error = ErrorCode::none;
  std::string message;
};

// Sets cordoned.log.dirs, or deletes it if `value` is null. The change has taken effect when the response arrives.
task<CordonResult> cordon(TestBroker& broker, std::optional<std::string> value, std::string node = "1") {
  protocol::IncrementalAlterConfigsRequest request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = 4;
  resource.resource_name = node;
  auto& config = resource.configs.emplace_back();
  config.name = "cordoned.log.dirs";
  config.config_operation = value ? 0 : 1;
  config.value = value;
  const auto response = co_await broker.send<protocol::IncrementalAlterConfigsResponse>(std::move(request));
  co_return CordonResult{response.responses.at(0).error_code, response.responses.at(0).error_message.value_or("")};
}

task<ErrorCode> try_to_create(TestBroker& broker, std::string topic) {
  protocol::CreateTopicsRequest request;
  auto& new_topic = request.topics.emplace_back();
  new_topic.name = topic;
  new_topic.num_partitions = 2;
  new_topic.replication_factor = 1;
  co_return (co_await broker.send<protocol::CreateTopicsResponse>(std::move(request))).topics.at(0).error_code;
}

task<std::string> describe_cordoned_dirs(TestBroker& broker, int16_t version = 5) {
  protocol::DescribeLogDirsRequest request;
  std::string paths;
  const auto log_dirs = co_await broker.send<protocol::DescribeLogDirsResponse>(request, version);
  for (const auto& directory : log_dirs.results)
    if (directory.is_cordoned) paths += directory.log_dir;
  co_return paths;
}

TEST(CordonedDirectories, accept_no_new_partitions_but_keep_existing_ones) {
  Machine machine;
  const Scenario checks = [](TestBroker& broker) -> task<void> {
    EXPECT_EQ(co_await describe_cordoned_dirs(broker), "/b");
    EXPECT_EQ(co_await move_replica(broker, "t", 0, "/b"), ErrorCode::invalid_replica_assignment);
    EXPECT_EQ(co_await move_replica(broker, "not-there", 0, "/b"), ErrorCode::invalid_replica_assignment);
    for (int32_t i = 0; i < 4; ++i) EXPECT_EQ(co_await produce(broker, "t", i, "x"), ErrorCode::none) << i;
  };
  machine.run([&](TestBroker& broker) -> task<void> {
    co_await create(broker, "t", 4);
    EXPECT_EQ(co_await describe_cordoned_dirs(broker), "");
    EXPECT_EQ((co_await cordon(broker, "/b")).error, ErrorCode::none);
    co_await checks(broker);
    co_await create(broker, "later", 5);
    for (int32_t i = 0; i < 5; ++i) EXPECT_EQ(directory_of(broker, "later", i), "/a") << i;
  });
  // The setting survives a restart.
  machine.run([&](TestBroker& broker) -> task<void> {
    co_await checks(broker);
    EXPECT_EQ((co_await cordon(broker, std::nullopt)).error, ErrorCode::none);
    EXPECT_EQ(co_await describe_cordoned_dirs(broker), "");
    EXPECT_EQ(co_await move_replica(broker, "later", 0, "/b"), ErrorCode::none);
    co_await wait_for_moves(broker);
    EXPECT_EQ(directory_of(broker, "later", 0), "/b");
  });
}

TEST(CordonedDirectories, reject_new_topics_if_all_are_cordoned) {
  Machine machine;
  std::vector<std::string> overrides = two_directories;
  overrides.push_back("cordoned.log.dirs=*");
  machine.run(
      [&](TestBroker& broker) -> task<void> {
        EXPECT_EQ(co_await describe_cordoned_dirs(broker), "/a/b");
        EXPECT_EQ(co_await try_to_create(broker, "t"), ErrorCode::invalid_replication_factor);
        EXPECT_EQ((co_await cordon(broker, "")).error, ErrorCode::none);
        EXPECT_EQ(co_await try_to_create(broker, "t"), ErrorCode::none);
        EXPECT_EQ((co_await cordon(broker, "*")).error, ErrorCode::none);
        EXPECT_EQ(co_await try_to_create(broker, "u"), ErrorCode::invalid_replication_factor);
        EXPECT_EQ((co_await cordon(broker, "/a")).error, ErrorCode::none);
        EXPECT_EQ(co_await try_to_create(broker, "u"), ErrorCode::none);
        EXPECT_EQ(directory_of(broker, "u", 0), "/b");
      },
      overrides);
}

TEST(CordonedDirectories, must_be_listed_in_log_dirs) {
  Machine machine;
  machine.run([](TestBroker& broker) -> task<void> {
    for (const std::string value : {"/c", "/a,/c", "*,/a"}) {
      const CordonResult outcome = co_await cordon(broker, value);
      EXPECT_EQ(outcome.error, ErrorCode::invalid_request) << value;
      EXPECT_NE(outcome.message.find("cordoned.log.dirs"), std::string::npos) << outcome.message;
    }
    EXPECT_EQ((co_await cordon(broker, "/a", "")).error, ErrorCode::invalid_request) << "as a cluster-wide default";
    EXPECT_EQ(co_await describe_cordoned_dirs(broker), "");
  });
}

}  // namespace
}  // namespace moldau::replicas
