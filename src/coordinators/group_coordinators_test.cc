// Single-node tests of the group coordinators during startup and process pauses.
#include "coordinators/group_coordinators.h"

#include "protocol/messages/consumer_group_heartbeat_request.h"
#include "protocol/messages/consumer_group_heartbeat_response.h"
#include "protocol/messages/find_coordinator_request.h"
#include "protocol/messages/find_coordinator_response.h"
#include "protocol/topic_name.h"
#include "replicas/directories/log_directories_for_test.h"

namespace moldau::coordinators {
namespace {

using protocol::ConsumerGroupHeartbeatRequest;
using protocol::ConsumerGroupHeartbeatResponse;
using protocol::ErrorCode;
using replicas::Machine;
using runtime::task;
using server::TestBroker;

task<protocol::FindCoordinatorResponse> find_coordinator(TestBroker& broker, std::string group_id) {
  protocol::FindCoordinatorRequest request;
  request.coordinator_keys = {std::move(group_id)};
  return broker.send<protocol::FindCoordinatorResponse>(request);
}

// Retries until the coordinator has loaded. No error other than COORDINATOR_LOAD_IN_PROGRESS may occur, because clients
// would treat it as fatal.
task<ConsumerGroupHeartbeatResponse> join(TestBroker& broker, ConsumerGroupHeartbeatRequest request) {
  (void)co_await find_coordinator(broker, request.group_id);
  while (true) {
    auto response = co_await broker.send<ConsumerGroupHeartbeatResponse>(request, 1);
    if (response.error_code != ErrorCode::coordinator_load_in_progress) co_return response;
    co_await runtime::sleep_ms(10);
  }
}

// A second client may discover the coordinator while the first client's FindCoordinator is still creating the logs.
TEST(GroupCoordinators, return_load_in_progress_while_offsets_logs_are_created) {
  Machine machine;
  machine.run([](TestBroker& broker) -> task<void> {
    TestBroker other(broker.broker());
    runtime::Scope others;
    others.spawn(
        [](TestBroker& connection) -> task<void> { (void)co_await find_coordinator(connection, "other"); }(other));
    const auto& shard = broker.broker().shards.first();
    while (shard.image()->find_topic(protocol::offsets_topic) == nullptr) co_await runtime::yield();
    ConsumerGroupHeartbeatRequest request;
    request.group_id = "g";
    request.member_id = "m";
    EXPECT_EQ((co_await broker.send<ConsumerGroupHeartbeatResponse>(request, 1)).error_code,
              ErrorCode::coordinator_load_in_progress);
    co_await others.join();
  });
}

// A virtual machine may stall for a minute, while its clients' heartbeats queue up in the sockets.
TEST(GroupCoordinators, node_pause_does_not_expire_members) {
  Machine machine;
  machine.run([&machine](TestBroker& broker) -> task<void> {
    co_await replicas::create(broker, "t", 1);
    ConsumerGroupHeartbeatRequest request;
    request.group_id = "g";
    request.member_id = "m";
    request.rebalance_timeout_ms = 60'000;
    request.subscribed_topic_names = {"t"};
    request.topic_partitions.emplace();
    const auto joined = co_await join(broker, request);
    EXPECT_EQ(joined.error_code, ErrorCode::none);

    machine.world.pause(machine.node, 60'000'000);
    co_await runtime::sleep_ms(1);
    ConsumerGroupHeartbeatRequest heartbeat;
    heartbeat.group_id = "g";
    heartbeat.member_id = "m";
    heartbeat.member_epoch = joined.member_epoch;
    EXPECT_EQ((co_await broker.send<ConsumerGroupHeartbeatResponse>(heartbeat, 1)).error_code, ErrorCode::none);
  });
}

}  // namespace
}  // namespace moldau::coordinators
