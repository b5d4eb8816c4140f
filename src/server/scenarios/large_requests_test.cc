// A request with many partitions must yield to other work on its shard.
#include "protocol/messages/read_share_group_state_summary_request.h"
#include "protocol/messages/read_share_group_state_summary_response.h"
#include "server/node_for_test.h"

namespace moldau::server {
namespace {

runtime::task<void> count_iterations(const bool& is_counting, size_t& iterations) {
  while (is_counting) {
    co_await runtime::yield();
    ++iterations;
  }
}

TEST(LargeRequests, share_state_request_yields_between_partitions_when_the_event_loop_iteration_is_long) {
  constexpr size_t partitions = 100;
  runtime::simulated::World world(1);
  bool is_serving = false;
  world.iteration_elapsed_us = [&] { return is_serving ? 1'000'000 : 0; };
  size_t iterations = 0;
  const Scenario scenario = [&](TestBroker& broker) -> runtime::task<void> {
    protocol::ReadShareGroupStateSummaryRequest request;
    request.topics.emplace_back().partitions.resize(partitions);
    is_serving = true;
    runtime::Scope counter;
    counter.spawn(count_iterations(is_serving, iterations));
    const auto response = co_await broker.send<protocol::ReadShareGroupStateSummaryResponse>(request);
    is_serving = false;
    co_await counter.join();
    EXPECT_EQ(response.results.at(0).partitions.size(), partitions);
  };
  bool done = false;
  world.boot(world.add_node("10.0.0.1", 1), [&](runtime::Environment& environment) {
    return run_scenario(environment, scenario, test_config(), done);
  });
  ASSERT_TRUE(world.run_until([&] { return done; }, 60'000'000));
  EXPECT_GE(iterations, partitions);
}

}  // namespace
}  // namespace moldau::server
