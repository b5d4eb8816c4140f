// Recreating a deleted topic. Checkpoint entries are keyed by topic name, so the old topic's entries must not be
// applied to the new one, even after a power loss before the next checkpoint.
#include "protocol/messages/metadata_request.h"
#include "protocol/messages/metadata_response.h"
#include "replicas/directories/log_directories_for_test.h"

namespace moldau::replicas {

using namespace server;

namespace {

TEST(RecreatedTopic, does_not_inherit_old_log_start_offset) {
  const std::vector<std::pair<std::string, std::string>> durable_config = {{"flush.messages", "1"}};
  Machine machine;
  machine.run([&](TestBroker& broker) -> task<void> {
    co_await create(broker, "t", 1, durable_config);
    for (int i = 0; i < 10; ++i) EXPECT_EQ(co_await produce(broker, "t", 0, "old"), ErrorCode::none);
    co_await delete_records(broker, "t", 0, 9);
  });
  bool is_written = false;
  machine.run_and_crash(
      [&is_written, durable_config](TestBroker& broker) -> task<void> {
        co_await delete_topic(broker, "t");
        co_await create(broker, "t", 1, durable_config);
        for (int i = 0; i < 5; ++i) EXPECT_EQ(co_await produce(broker, "t", 0, "new"), ErrorCode::none);
        is_written = true;
        co_await runtime::sleep_ms(1'000'000);
      },
      is_written);
  machine.run([](TestBroker& broker) -> task<void> {
    const Partition* partition = find(broker, "t", 0);
    EXPECT_NE(partition, nullptr);
    if (partition == nullptr) co_return;
    EXPECT_EQ(partition->shared_log()->log_start_offset(), Offset(0));
    EXPECT_EQ(partition->shared_log()->log_end_offset(), Offset(5));
  });
}

// Clients that still use a deleted topic auto-create it again immediately. The old and new partitions may be on
// different shards.
task<void> keep_auto_creating(TestBroker& broker, const bool& is_done) {
  protocol::MetadataRequest request;
  request.topics.emplace().emplace_back().name = "t";
  request.allow_auto_topic_creation = true;
  while (!is_done) {
    (void)co_await broker.send<protocol::MetadataResponse>(request);
    co_await runtime::sleep_ms(1);
  }
}
TEST(RecreatedTopic, can_be_recreated_while_deletion_is_in_progress) {
  Machine machine(1, 4);
  machine.run([](TestBroker& broker) -> task<void> {
    bool is_done = false;
    runtime::Scope clients;
    for (int i = 0; i < 3; ++i) clients.spawn(keep_auto_creating(broker, is_done));
    for (int i = 0; i < 50; ++i) {
      protocol::DeleteTopicsRequest request;
      request.topics.emplace_back().name = "t";
      (void)co_await broker.send<protocol::DeleteTopicsResponse>(request);
    }
    is_done = true;
    co_await clients.join();
    for (const auto& directory : broker.broker().replicas.directories->directories())
      EXPECT_FALSE(directory->is_offline()) << directory->path();
  });
}

TEST(RecreatedTopic, rewrites_the_checkpoints_once_for_all_its_partitions) {
  Machine machine;
  int checkpoint_writes = 0;
  machine.world.set_trace_sink([&checkpoint_writes](const std::string& line) {
    if (line.contains(" rename ") && line.contains("-checkpoint")) ++checkpoint_writes;
  });
  machine.run(
      [&checkpoint_writes](TestBroker& broker) -> task<void> {
        co_await create(broker, "t", 100);
        co_await runtime::sleep_ms(61'000);  // until every checkpoint lists the partitions
        co_await delete_topic(broker, "t");
        checkpoint_writes = 0;
        co_await create(broker, "t", 100);
        EXPECT_GT(checkpoint_writes, 0);
        EXPECT_LT(checkpoint_writes, 20);
      },
      two_directories_without_sleep);
  machine.world.set_trace_sink(nullptr);
}

}  // namespace
}  // namespace moldau::replicas
