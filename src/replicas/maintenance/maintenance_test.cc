// Periodic maintenance visits the logs that need it, and spends no event loop iterations on idle logs.
#include "replicas/directories/log_directories_for_test.h"

namespace moldau::replicas {
namespace {

TEST(Maintenance, flushes_topic_once_flush_ms_is_set) {
  Machine().run([](TestBroker& broker) -> task<void> {
    co_await create(broker, "t", 1);
    EXPECT_EQ(co_await produce(broker, "t", 0, "value"), ErrorCode::none);
    co_await runtime::sleep_ms(3000);
    EXPECT_EQ(find(broker, "t", 0)->log().recovery_point(), Offset(0));

    protocol::IncrementalAlterConfigsRequest request;
    request.resources.push_back({.resource_type = static_cast<int8_t>(metadata::ResourceType::topic),
                                 .resource_name = "t",
                                 .configs = {{.name = "flush.ms", .value = "1000"}}});
    (void)co_await broker.send<protocol::IncrementalAlterConfigsResponse>(std::move(request));
    co_await runtime::sleep_ms(3000);
    EXPECT_EQ(find(broker, "t", 0)->log().recovery_point(), Offset(1));
  });
}

TEST(Maintenance, honors_flush_ms_after_restart) {
  Machine machine;
  machine.run([](TestBroker& broker) { return create(broker, "t", 1, {{"flush.ms", "2000"}}); });
  machine.run([](TestBroker& broker) -> task<void> {
    EXPECT_EQ(co_await produce(broker, "t", 0, "value"), ErrorCode::none);
    co_await runtime::sleep_ms(4000);
    EXPECT_EQ(find(broker, "t", 0)->log().recovery_point(), Offset(1));
  });
}

TEST(Maintenance, removes_the_files_of_deleted_segments) {
  Machine machine;
  machine.run([&machine](TestBroker& broker) -> task<void> {
    co_await create(broker, "t", 1, {{"retention.bytes", "0"}});
    EXPECT_EQ(co_await produce(broker, "t", 0, "value"), ErrorCode::none);
    storage::Log& log = find(broker, "t", 0)->log();
    const std::string path = log.directory() + "/00000000000000000000.log.deleted";
    (void)co_await runtime::call_on(broker.broker().replicas.shard_of(*log.topic_id(), 0).shard,
                                    [&log] { return log.delete_old_segments(); });
    EXPECT_TRUE(co_await machine.node.environment()->files().status(path));
    co_await runtime::sleep_ms(70'000);
    EXPECT_FALSE(co_await machine.node.environment()->files().status(path));
  });
}

uint64_t events_of_idle_node(int32_t partitions) {
  Machine machine;
  uint64_t events = 0;
  machine.run([&](TestBroker& broker) -> task<void> {
    co_await create(broker, "t", partitions);
    co_await runtime::sleep_ms(10'000);
    const uint64_t before = machine.world.events();
    co_await runtime::sleep_ms(20'000);
    events = machine.world.events() - before;
  });
  return events;
}

TEST(Maintenance, idle_partitions_cost_no_event_loop_iterations) {
  EXPECT_LT(events_of_idle_node(300), events_of_idle_node(1) + 300);
}

}  // namespace
}  // namespace moldau::replicas
