// Regex subscriptions of consumers, tested from heartbeat to assignment.
#include "protocol/messages/consumer_group_heartbeat_request.h"
#include "protocol/messages/consumer_group_heartbeat_response.h"
#include "protocol/messages/find_coordinator_request.h"
#include "protocol/messages/find_coordinator_response.h"
#include "replicas/directories/log_directories_for_test.h"
#include "security/rule_authorizer_for_test.h"

namespace moldau::broker {
namespace {

using protocol::ErrorCode;
using runtime::task;
using server::TestBroker;
using SubscribeResult = result<size_t, ErrorCode>;

// Joins a new group, and returns the number of topics in the assignment.
task<SubscribeResult> subscribe(TestBroker& broker, std::string regex, std::string group = "g") {
  protocol::ConsumerGroupHeartbeatRequest request;
  request.group_id = request.member_id = std::move(group);
  request.rebalance_timeout_ms = 1000;
  request.subscribed_topic_regex = std::move(regex);
  request.topic_partitions.emplace();
  protocol::FindCoordinatorRequest find_request;
  find_request.coordinator_keys = {request.group_id};
  (void)co_await broker.send<protocol::FindCoordinatorResponse>(find_request);
  co_await runtime::sleep_ms(1000);
  const auto response = co_await broker.send<protocol::ConsumerGroupHeartbeatResponse>(request);
  if (response.error_code != ErrorCode::none) co_return fail(response.error_code);
  co_return response.assignment->topic_partitions.size();
}

std::string repeat(const std::string& text, int count) {
  std::string repeated;
  for (int i = 0; i < count; ++i) repeated += text;
  return repeated;
}

TEST(MatchNames, rejects_invalid_and_expensive_patterns) {
  server::with_broker([](TestBroker& broker) -> task<void> {
    EXPECT_EQ(co_await subscribe(broker, "orders-("), fail(ErrorCode::invalid_regular_expression));
    EXPECT_EQ(co_await subscribe(broker, repeat("a{0,999}", 50)), fail(ErrorCode::invalid_regular_expression));
  });
}

TEST(MatchNames, omits_topics_without_describe_permission) {
  server::with_broker([](TestBroker& broker) -> task<void> {
    co_await replicas::create(broker, "public", 1);
    co_await replicas::create(broker, "private", 1);
    EXPECT_EQ(co_await subscribe(broker, "p.*"), 2u);
    auto rules = std::make_unique<security::RuleAuthorizer>();
    rules->allow(security::Operation::read, security::ResourceType::group, "restricted");
    rules->allow(security::Operation::describe, security::ResourceType::topic, "public");
    broker.broker().shards.first().authorizer = std::move(rules);
    EXPECT_EQ(co_await subscribe(broker, "p.*", "restricted"), 1u);
  });
}

TEST(MatchNames, runs_off_shard_in_slices) {
  replicas::Machine machine;
  machine.run([&machine](TestBroker& broker) -> task<void> {
    constexpr size_t topics = 20;
    for (size_t i = 0; i < topics; ++i) co_await replicas::create(broker, repeat("a", 240) + std::to_string(i), 1);
    EXPECT_EQ(co_await subscribe(broker, "b", "first"), 0u);
    size_t jobs = 0;
    machine.world.off_shard_hook = [&jobs](runtime::Job& work) {
      ++jobs;
      work();
    };
    EXPECT_EQ(co_await subscribe(broker, "a.*|" + repeat("b", 20'000)), topics);
    machine.world.off_shard_hook = nullptr;
    EXPECT_GE(jobs, topics);
  });
}

task<void> subscribe_in_group(TestBroker& broker, int group) {
  EXPECT_EQ(co_await subscribe(broker, "b", std::to_string(group)), 0u);
}

TEST(MatchNames, submits_one_job_per_shard_at_a_time) {
  replicas::Machine machine;
  machine.run([&machine](TestBroker& broker) -> task<void> {
    co_await subscribe_in_group(broker, 0);
    machine.world.off_shard_ms = 1000;
    const int64_t start_us = machine.world.now_us();
    runtime::Scope members;
    for (int group = 1; group <= 10; ++group) members.spawn(subscribe_in_group(broker, group));
    co_await members.join();
    EXPECT_GE(machine.world.now_us() - start_us, 10'000'000);
  });
}

}  // namespace
}  // namespace moldau::broker
