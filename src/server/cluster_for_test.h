// Test helper: a Moldau cluster in a simulated world, with one machine per node. It has either a dedicated controller
// and several brokers, or several combined-mode nodes. Clients also run as simulated processes.
#pragma once

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "metadata/config/load_node_config.h"
#include "objects/simulated_store_for_test.h"
#include "runtime/simulated/simulated_environment.h"
#include "runtime/simulated/world.h"
#include "server/node.h"

namespace moldau::server {

class TestCluster {
 public:
  using Machine = runtime::simulated::Node;
  static constexpr int controller_id = 100;
  static constexpr int64_t second_us = 1'000'000;

  // Which nodes are controllers:
  // - dedicated: a single controller that is not a broker.
  // - every_broker: all nodes run in combined mode and form a static quorum.
  // - first_broker: node 1 starts as the sole voter and is the bootstrap server. The other nodes also have the
  //   controller role, but start as observers (KIP-853).
  enum class Controllers : uint8_t { dedicated, every_broker, first_broker };

  // Boots all nodes. `properties` is appended to the brokers' server.properties.
  explicit TestCluster(int brokers, uint64_t seed = 1, std::string properties = {},
                       Controllers controllers = Controllers::dedicated, tiers::TieringOptions tiering = {})
      : TestCluster(std::make_shared<runtime::simulated::World>(seed), 0, brokers, seed, std::move(properties),
                    controllers, std::move(tiering)) {}
  // A second cluster in the world of `other`.
  TestCluster(const TestCluster& other, int brokers, std::string properties = {})
      : TestCluster(other.shared_world_, other.subnet_ + 1, brokers, 1, std::move(properties), other.controllers_,
                    other.tiering_) {}

 private:
  TestCluster(std::shared_ptr<runtime::simulated::World> shared_world, int subnet, int brokers, uint64_t seed,
              std::string properties, Controllers controllers, tiers::TieringOptions tiering)
      : shared_world_(std::move(shared_world)),
        subnet_(subnet),
        world(*shared_world_),
        bucket(world, seed),
        tiering_(std::move(tiering)),
        properties_(small_journal + std::move(properties)),
        controllers_(controllers) {
    if (controllers == Controllers::dedicated) {
      controller_ = std::make_unique<Member>(Member{&world.add_node(host_of(controller_id))});
      start_controller();
    }
    for (int id = 1; id <= brokers; ++id)
      brokers_.push_back(std::make_unique<Member>(Member{&world.add_node(host_of(id), 2)}));
    for (int id = 1; id <= brokers; ++id) start(id);
  }

  const std::shared_ptr<runtime::simulated::World> shared_world_;
  const int subnet_;

 public:
  [[nodiscard]] std::string host_of(int id) const { return fmt::format("10.{}.0.{}", subnet_, id); }

  void start_controller() { boot(*controller_, controller_properties()); }
  void start(int id) { boot(member(id), broker_properties(id)); }
  // Takes effect when a broker starts the next time.
  void add_properties(std::string_view properties) { properties_ += properties; }
  // Starts a controlled shutdown and returns immediately.
  void request_stop(int id) { *member(id).stop_requested = true; }
  // Null unless the node is starting. A caller that aborts the startup must also call request_stop().
  [[nodiscard]] Node* starting_node(int id) { return *member(id).starting; }
  void kill(int id) { world.kill(*member(id).machine); }
  [[nodiscard]] Machine& machine(int id) { return *member(id).machine; }
  [[nodiscard]] bool is_ready(int id) { return member(id).is_ready && *member(id).is_ready; }
  // The problems reported by the node's health check.
  [[nodiscard]] const std::vector<std::string>& problems(int id) { return *member(id).problems; }
  [[nodiscard]] bool run_until_ready(int64_t limit_us = 60 * second_us) {
    return world.run_until(
        [&] {
          for (size_t id = 1; id <= brokers_.size(); ++id)
            if (machine(static_cast<int>(id)).is_running() && !is_ready(static_cast<int>(id))) return false;
          return true;
        },
        limit_us);
  }

  // Runs a client to completion on its own machine.
  using Scenario = std::function<runtime::task<void>(client::Cluster&)>;
  void run_client(const Scenario& scenario, int64_t limit_us = 120 * second_us) {
    bool done = false;
    spawn_client(
        [&](client::Cluster& cluster) -> runtime::task<void> { return run_scenario(cluster, scenario, done); });
    EXPECT_TRUE(world.run_until([&] { return done; }, limit_us)) << "the client did not finish";
  }
  void spawn_client(Scenario scenario) {
    Machine& machine = world.add_node(fmt::format("10.{}.9.{}", subnet_, ++clients_));
    const auto shared_scenario = std::make_shared<Scenario>(std::move(scenario));
    retained_.push_back(shared_scenario);
    world.boot(machine, [this, &shared_scenario = *shared_scenario](runtime::Environment& environment) {
      return connect(environment, shared_scenario);
    });
  }

  [[nodiscard]] std::string broker_properties(int id) const {
    if (controllers_ == Controllers::first_broker)
      return fmt::format(
          "process.roles=broker,controller\nnode.id={0}\nlisteners=PLAINTEXT://{1}:9092,CONTROLLER://{1}:9093\n"
          "controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers={2}:9093\nlog.dirs=/data\n"
          "offsets.topic.num.partitions=4\ngroup.initial.rebalance.delay.ms=0\n{3}",
          id, host_of(id), host_of(1), properties_);
    if (controllers_ == Controllers::every_broker) {
      std::string voters;
      for (size_t voter = 1; voter <= brokers_.size(); ++voter)
        voters += fmt::format("{}{}@{}:9093", voter == 1 ? "" : ",", voter, host_of(static_cast<int>(voter)));
      return fmt::format(
          "process.roles=broker,controller\nnode.id={0}\nlisteners=PLAINTEXT://{1}:9092,CONTROLLER://{1}:9093\n"
          "controller.listener.names=CONTROLLER\ncontroller.quorum.voters={2}\nlog.dirs=/data\n"
          "offsets.topic.num.partitions=4\ngroup.initial.rebalance.delay.ms=0\n{3}",
          id, host_of(id), voters, properties_);
    }
    return fmt::format(
        "process.roles=broker\nnode.id={0}\nlisteners=PLAINTEXT://{1}:9092\ncontroller.listener.names=CONTROLLER\n"
        "controller.quorum.bootstrap.servers={2}:9093\nlog.dirs=/data\noffsets.topic.num.partitions=4\n"
        "group.initial.rebalance.delay.ms=0\n{3}",
        id, host_of(id), host_of(controller_id), properties_);
  }

  runtime::simulated::World& world;
  objects::SimulatedBucket bucket;  // the store of nodes that set moldau.remote.store, whatever its value
  tls::Settings::Map client_tls;    // client TLS settings; empty for plaintext

 private:
  static constexpr const char* small_journal = "moldau.journal.bytes=131072\n";  // a simulated disk is in memory

  struct Member {
    Machine* machine;
    std::shared_ptr<bool> stop_requested;
    std::shared_ptr<bool> is_ready;
    std::shared_ptr<std::vector<std::string>> problems;
    std::shared_ptr<Node*> starting;
  };

  Member& member(int id) { return id == controller_id ? *controller_ : *brokers_.at(static_cast<size_t>(id - 1)); }

  static runtime::task<void> run_scenario(client::Cluster& cluster, const Scenario& scenario, bool& done) {
    co_await scenario(cluster);
    done = true;
  }

  runtime::task<void> connect(runtime::Environment& environment, const Scenario& scenario) {
    client::ClusterOptions options;
    options.bootstrap.clear();
    for (size_t id = 1; id <= brokers_.size(); ++id) options.bootstrap.push_back({host_of(static_cast<int>(id)), 9092});
    if (!client_tls.empty()) {
      client::Security security{.tls = std::make_shared<tls::Context>(tls::Side::client)};
      EXPECT_TRUE(co_await security.tls->load(environment, tls::Settings(client_tls)));
      options.connection.security = std::make_shared<const client::Security>(std::move(security));
    }
    client::Cluster cluster(environment, options);
    co_await scenario(cluster);
    co_await cluster.close();
  }

  [[nodiscard]] std::string controller_properties() const {
    return fmt::format(
        "process.roles=controller\nnode.id={0}\nlisteners=CONTROLLER://{1}:9093\n"
        "controller.listener.names=CONTROLLER\nlog.dirs=/data\nremote.log.storage.system.enable=true\n",
        controller_id, host_of(controller_id));
  }

  void boot(Member& member, const std::string& properties) {
    auto loaded = metadata::load_node_config({.file_name = "server.properties", .file_bytes = properties});
    MOLDAU_ASSERT_MSG(loaded.has_value(), "the test's configuration is not valid");
    const auto config = std::make_shared<metadata::LoadedConfig>(std::move(*loaded));
    member.stop_requested = std::make_shared<bool>(false);
    member.is_ready = std::make_shared<bool>(false);
    member.problems = std::make_shared<std::vector<std::string>>();
    member.starting = std::make_shared<Node*>(nullptr);
    retained_.insert(retained_.end(),
                     {config, member.stop_requested, member.is_ready, member.problems, member.starting});
    world.boot(*member.machine,
               [this, &config = *config, &stop_requested = *member.stop_requested, &is_ready = *member.is_ready,
                &problems = *member.problems, &starting = *member.starting](runtime::Environment& environment) {
                 return serve(environment, config, stop_requested, is_ready, problems, starting);
               });
  }
  runtime::task<void> serve(runtime::Environment& environment, const metadata::LoadedConfig& config,
                            const bool& stop_requested, bool& is_ready, std::vector<std::string>& problems,
                            Node*& starting) {
    tiers::TieringOptions tiering = tiering_;
    tiering.store = bucket.connect(environment);
    auto node = std::make_unique<Node>(environment, config, std::move(tiering));
    bool has_failed = false;
    node->on_fatal = [&has_failed](const std::string&) { has_failed = true; };
    starting = node.get();
    const auto started = co_await node->start();
    starting = nullptr;
    EXPECT_TRUE(started.has_value() || stop_requested) << (started ? "" : started.error());
    is_ready = started.has_value();
    while (started && !stop_requested && !has_failed) {
      problems = node->problems();
      co_await runtime::sleep_ms(10);
    }
    is_ready = false;
    co_await node->stop();
  }

  tiers::TieringOptions tiering_;
  std::string properties_;
  Controllers controllers_;
  std::vector<std::shared_ptr<void>> retained_;  // keeps state alive for all processes, even killed ones
  std::unique_ptr<Member> controller_;
  std::vector<std::unique_ptr<Member>> brokers_;
  int clients_ = 0;
};

}  // namespace moldau::server
