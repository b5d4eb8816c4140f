#include "quorum/broker_monitor.h"

#include <gtest/gtest.h>

#include <deque>

#include "runtime/simulated/simulated_environment.h"
#include "runtime/simulated/world.h"

namespace moldau::quorum {
namespace {

using runtime::Environment;
using runtime::task;
using State = BrokerMonitor::State;

constexpr int64_t second_us = 1'000'000;

task<void> accept_connections(Environment& environment) {
  std::deque<std::unique_ptr<runtime::Connection>> connections;
  const auto listener =
      environment.network().listen({"broker", 9092}, [&connections](std::unique_ptr<runtime::Connection> connection) {
        connections.push_back(std::move(connection));
      });
  EXPECT_TRUE(listener);
  co_await runtime::sleep_ms(3'600'000);
}

metadata::MetadataImage image_with_broker_epoch(int64_t epoch) {
  metadata::Broker broker;
  broker.id = 7;
  broker.epoch = epoch;
  broker.fenced = false;
  broker.endpoints.push_back({.name = "PLAINTEXT", .host = "broker", .port = 9092});
  metadata::MetadataImage image;
  image.brokers.insert_or_assign(7, std::make_shared<const metadata::Broker>(broker));
  return image;
}

TEST(BrokerMonitor, distinguishes_closed_connection_from_dead_process) {
  runtime::simulated::World world(1);
  world.wire().faults.powered_off = 0;
  runtime::simulated::Node& broker = world.add_node("broker");
  world.boot(broker, accept_connections);
  bool done = false;
  world.boot(world.add_node("controller"), [&](Environment& environment) -> task<void> {
    std::vector<State> states;
    BrokerMonitor* monitor_ptr = nullptr;
    BrokerMonitor monitor(environment, 1, [&] { states.push_back(monitor_ptr->state_of(7, 5)); });
    monitor_ptr = &monitor;
    monitor.update(image_with_broker_epoch(5));
    co_await runtime::sleep_ms(1000);
    EXPECT_EQ(monitor.state_of(7, 5), State::connected);
    world.after(0, [&] { world.wire().break_connections("broker"); });
    co_await runtime::sleep_ms(3000);
    EXPECT_EQ(states, std::vector{State::disconnected});
    EXPECT_EQ(monitor.state_of(7, 5), State::connected) << "the process is alive";
    world.after(0, [&] { world.kill(broker); });
    co_await runtime::sleep_ms(1000);
    EXPECT_EQ(monitor.state_of(7, 5), State::dead);
    EXPECT_EQ(monitor.state_of(7, 6), State::unknown) << "a different incarnation";
    monitor.update(image_with_broker_epoch(6));
    co_await runtime::sleep_ms(1000);
    EXPECT_EQ(monitor.state_of(7, 6), State::dead) << "the new incarnation exited before the monitor could connect";
    co_await monitor.stop();
    done = true;
  });
  EXPECT_TRUE(world.run_until([&] { return done; }, 60 * second_us));
}

// Closes each connection after 30 seconds, as a TLS or SASL listener does if the client does not authenticate.
task<void> accept_with_idle_timeout(Environment& environment) {
  std::deque<std::shared_ptr<runtime::Connection>> connections;
  runtime::Shard& shard = runtime::Shard::current();
  const auto listener =
      environment.network().listen({"broker", 9092}, [&](std::unique_ptr<runtime::Connection> connection) {
        connections.push_back(std::move(connection));
        shard.call_at(shard.now_us() + 30 * second_us, [idle = connections.back()] { idle->close(); });
      });
  EXPECT_TRUE(listener);
  co_await runtime::sleep_ms(3'600'000);
}

TEST(BrokerMonitor, idle_connection_timeout_is_not_a_broker_failure) {
  runtime::simulated::World world(1);
  world.wire().faults.powered_off = 0;
  world.boot(world.add_node("broker"), accept_with_idle_timeout);
  bool done = false;
  world.boot(world.add_node("controller"), [&](Environment& environment) -> task<void> {
    int changes = 0;
    BrokerMonitor monitor(environment, 1, [&] { ++changes; });
    monitor.update(image_with_broker_epoch(5));
    co_await runtime::sleep_ms(300'000);
    EXPECT_EQ(changes, 0);
    EXPECT_EQ(monitor.state_of(7, 5), State::connected);
    co_await monitor.stop();
    done = true;
  });
  EXPECT_TRUE(world.run_until([&] { return done; }, 600 * second_us));
}

}  // namespace
}  // namespace moldau::quorum
