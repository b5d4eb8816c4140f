// A combined-mode node serves other brokers as their controller long before its own logs are loaded.
#include "client/connection.h"
#include "protocol/messages/describe_cluster_request.h"
#include "protocol/messages/describe_cluster_response.h"
#include "replicas/directories/log_directories_for_test.h"

namespace moldau::server {
namespace {

using replicas::Machine;
using runtime::task;

task<bool> probe_controller(runtime::Environment& environment) {
  runtime::Scope reader;
  bool has_responded = false;
  const auto connection = co_await client::BrokerConnection::open(environment, reader, {"10.0.0.1", 9093}, {});
  if (connection) {
    protocol::DescribeClusterRequest request;
    request.endpoint_type = 2;
    has_responded = (co_await (*connection)->call<protocol::DescribeClusterResponse>(std::move(request))).has_value();
    (*connection)->close();
  }
  co_await reader.join();
  co_return has_responded;
}

task<void> wait_for_controller(runtime::Environment& environment, int64_t& response_time_us) {
  while (!co_await probe_controller(environment)) co_await runtime::sleep_ms(50);
  response_time_us = runtime::Shard::current().now_us();
}

TEST(EarlyController, serves_other_nodes_while_its_broker_opens_its_logs) {
  Machine machine;
  machine.run([](TestBroker& broker) -> task<void> {
    co_await replicas::create(broker, "t", 300);
    for (int32_t i = 0; i < 300; ++i)  // a partition without records has no log to open
      EXPECT_EQ(co_await replicas::produce(broker, "t", i, "v"), protocol::ErrorCode::none);
  });
  machine.node.disk_faults.deferred = 1;
  machine.node.disk_faults.max_latency_us = 50'000;
  int64_t response_time_us = 0;
  runtime::simulated::Node& other = machine.world.add_node("10.0.0.2", 1);
  machine.world.boot(
      other, [&](runtime::Environment& environment) { return wait_for_controller(environment, response_time_us); });
  int64_t ready_us = 0;
  machine.run([&](TestBroker&) -> task<void> {
    ready_us = runtime::Shard::current().now_us();
    co_return;
  });
  EXPECT_GT(response_time_us, 0);
  EXPECT_LT(response_time_us, ready_us - 2'000'000);
}

}  // namespace
}  // namespace moldau::server
