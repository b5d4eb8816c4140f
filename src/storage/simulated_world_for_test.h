// Test fixture: a machine with a simulated disk that runs one process after another. Most processes keep the log
// /data/t-0 open while a scenario runs, then either exit normally or wait for a kill or power loss.
#pragma once

#include <gtest/gtest.h>

#include "runtime/simulated/world.h"
#include "storage/log.h"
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
  using Story = std::function<runtime::task<void>(Log&)>;
  static constexpr int64_t limit_us = 600'000'000;

  runtime::simulated::World world;
  runtime::simulated::Node& node;
  LogOptions options = simulated_log_options();  // used by subsequent processes
  size_t open_files_max = 16;
  LoadReport report;     // from the most recently opened log
  bool is_told = false;  // the latest process has finished its scenario

  explicit SimulatedLogWorld(uint64_t seed) : world(seed), node(world.add_node("node")) {}

  // Runs a process until it exits. Its log is abandoned without being flushed or closed.
  void run(Process process) {
    world.boot(node, std::move(process));
    EXPECT_TRUE(world.run_until([this] { return !node.is_running(); }, limit_us)) << "the scenario did not finish";
  }
  void run(Story story) {
    run([this, told = std::move(story)](runtime::Environment& environment) {
      return with_log(environment, told, false);
    });
  }

  // Starts a process that idles after its scenario. Returns without waiting for the scenario to finish.
  void start(Process process) {
    is_told = false;
    world.boot(node, [this, told = std::move(process)](runtime::Environment& environment) {
      return wait_behind(environment, told);
    });
  }
  void start(Story story) {
    is_told = false;
    world.boot(node, [this, told = std::move(story)](runtime::Environment& environment) {
      return with_log(environment, told, true);
    });
  }
  template <class Told>
  void tell(Told told) {
    start(std::move(told));
    EXPECT_TRUE(world.run_until([this] { return is_told; }, limit_us)) << "the scenario did not finish";
  }

  void kill() { world.kill(node); }
  void cut_power() { world.crash(node); }

 private:
  runtime::task<void> wait_behind(runtime::Environment& environment, Process process) {
    co_await process(environment);
    is_told = true;
    co_await runtime::sleep_ms(limit_us);
  }

  runtime::task<void> with_log(runtime::Environment& environment, Story story, bool waits) {
    EXPECT_TRUE(co_await runtime::make_directories(environment.files(), "/data"));
    EXPECT_TRUE(co_await environment.files().sync_directory("/data"));  // as in LogDirectory::begin_run
    OpenFiles open_files(environment.files(), open_files_max);
    LogOptions wanted = options;
    wanted.environment = &environment;
    wanted.open_files = &open_files;
    wanted.health = std::make_shared<DirectoryHealth>("/data");
    report = {};
    auto opened = co_await Log::open(std::move(wanted), &report);
    EXPECT_TRUE(opened) << opened.error().message;
    if (!opened) co_return;
    const std::unique_ptr<Log> log = std::move(*opened);
    co_await story(*log);
    is_told = true;
    if (waits) co_await runtime::sleep_ms(limit_us);
    co_await log->abandon();
  }
};

}  // namespace moldau::storage::test
