// Test fixture: a machine with a simulated disk that runs one process after another. Most processes keep the log
// /data/t-0 open while a scenario runs, then either exit normally or wait for a kill or power loss.
#pragma once

#include <gtest/gtest.h>

#include "runtime/simulated/world.h"
#include "storage/log/log.h"
#include "storage/open_files.h"

namespace moldau::storage::test {

// The per-process fields (environment, open files, health) are left unset.
inline LogOptions simulated_log_options() {
  LogOptions options;
  options.directory = "/data/t-0";
  options.topic = "t";
  options.topic_id = Uuid{1, 2};
  options.config.segment_index_bytes = 4096;  // small files, for speed
  return options;
}

struct SimulatedLogWorld {
  using Process = std::function<runtime::task<void>(runtime::Environment&)>;
  using Scenario = std::function<runtime::task<void>(Log&)>;
  static constexpr int64_t timeout_us = 600'000'000;

  runtime::simulated::World world;
  runtime::simulated::Node& node;
  LogOptions options = simulated_log_options();  // used by subsequent processes
  size_t max_open_files = 16;
  LoadReport report;         // from the most recently opened log
  bool is_finished = false;  // the latest process has finished its scenario

  explicit SimulatedLogWorld(uint64_t seed) : world(seed), node(world.add_node("node")) {}

  // Runs a process until it exits. Its log is abandoned without being flushed or closed.
  void run(Process process) {
    world.boot(node, std::move(process));
    EXPECT_TRUE(world.run_until([this] { return !node.is_running(); }, timeout_us)) << "the scenario did not finish";
  }
  void run(Scenario scenario) {
    run([this, body = std::move(scenario)](runtime::Environment& environment) {
      return with_log(environment, body, false);
    });
  }

  // Starts a process that idles after its scenario. Returns without waiting for the scenario to finish.
  void start(Process process) {
    is_finished = false;
    world.boot(node, [this, body = std::move(process)](runtime::Environment& environment) {
      return run_then_idle(environment, body);
    });
  }
  void start(Scenario scenario) {
    is_finished = false;
    world.boot(node, [this, body = std::move(scenario)](runtime::Environment& environment) {
      return with_log(environment, body, true);
    });
  }
  template <class Body>
  void run_until_idle(Body body) {
    start(std::move(body));
    EXPECT_TRUE(world.run_until([this] { return is_finished; }, timeout_us)) << "the scenario did not finish";
  }

  void kill() { world.kill(node); }
  void simulate_power_loss() { world.crash(node); }

 private:
  runtime::task<void> run_then_idle(runtime::Environment& environment, Process process) {
    co_await process(environment);
    is_finished = true;
    co_await runtime::sleep_ms(timeout_us);
  }

  runtime::task<void> with_log(runtime::Environment& environment, Scenario scenario, bool idles_afterward) {
    EXPECT_TRUE(co_await runtime::make_directories(environment.files(), "/data"));
    EXPECT_TRUE(co_await environment.files().sync_directory("/data"));  // as in LogDirectory::begin_run
    OpenFiles open_files(environment.files(), max_open_files);
    LogOptions log_options = options;
    log_options.environment = &environment;
    log_options.open_files = &open_files;
    log_options.health = std::make_shared<DirectoryHealth>("/data");
    report = {};
    auto opened = co_await Log::open(std::move(log_options), &report);
    EXPECT_TRUE(opened) << opened.error().message;
    if (!opened) co_return;
    const std::unique_ptr<Log> log = std::move(*opened);
    co_await scenario(*log);
    is_finished = true;
    if (idles_afterward) co_await runtime::sleep_ms(timeout_us);
    co_await log->abandon();
  }
};

}  // namespace moldau::storage::test
