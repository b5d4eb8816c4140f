#include "server/run_server.h"

#include <cstring>

#include "base/human_readable.h"
#include "base/log.h"
#include "metadata/config/tiering_rules.h"
#include "quorum/raft/format.h"
#include "runtime/real/environment.h"
#include "runtime/real/exit_deadline.h"
#include "runtime/real/resource_limits.h"
#include "runtime/signal.h"

namespace moldau::server {

using runtime::task;
using Outcome = result<void, std::string>;

namespace {

struct StopRequest {
  bool is_requested = false;
  std::string failure;  // the fatal error that caused the shutdown, if any
  runtime::Signal changed;
  Node* node = nullptr;  // set during startup

  void request() {
    is_requested = true;
    changed.notify_all();
    if (node != nullptr) node->abort_startup();
  }
};

task<void> serve(runtime::Environment& environment, metadata::LoadedConfig config, const RunOptions& options,
                 StopRequest& stop, Outcome& outcome, runtime::ExitDeadline& exit_deadline) {
  const bool has_store = metadata::is_tiering_enabled(config.static_config);
  Node node(environment, std::move(config));
  const auto keep_alive = options.on_starting ? options.on_starting(node) : nullptr;
  node.on_fatal = [&stop](const std::string& reason) {
    stop.failure = reason;
    stop.request();
  };
  node.on_hung_shutdown = [](const std::string& reason) {
    log_error("{}", reason);
    runtime::exit_with_blocked_threads(1);
  };
  stop.node = &node;
  if (keep_alive)
    outcome = co_await node.start();
  else
    outcome = fail(std::string(keep_alive.error()));
  stop.node = nullptr;
  // A startup interrupted by a signal is not a failure.
  if (!outcome && stop.is_requested && stop.failure.empty()) outcome = Outcome{};
  if (outcome && node.is_ready()) {
    if (options.on_ready) options.on_ready(node);
    while (!stop.is_requested) co_await stop.changed.wait();
    log_info("stopping");
  }
  co_await node.stop();
  if (outcome && !stop.failure.empty()) outcome = fail(stop.failure);
  if (outcome) log_info("stopped cleanly");
  // The directory of tiered storage is the only one whose operations a node abandons.
  if (has_store) exit_deadline.start(std::chrono::seconds(5), outcome ? 0 : 1);
}

}  // namespace

Outcome run_server(metadata::LoadedConfig config, RunOptions options) {
  StopRequest stop;
  Outcome outcome;
  const auto on_signal = [&stop](int signal) {
    log_info("received SIG{}", sigabbrev_np(signal));
    stop.request();
  };
  const metadata::MoldauConfig& moldau_config = config.node.extensions;
  const runtime::ResourceLimits limits = runtime::read_resource_limits();
  const size_t memory_bytes =
      moldau_config.memory_limit_bytes ? static_cast<size_t>(*moldau_config.memory_limit_bytes) : limits.memory_bytes;
  const int shards =
      moldau_config.shards.value_or(static_cast<int>(runtime::MemoryPlan::default_shards(memory_bytes, limits.cpus)));
  log_info("using {} and a memory limit of {} MiB", pluralize(static_cast<size_t>(shards), "shard"),
           memory_bytes >> 20);
  const auto environment = runtime::make_real_environment({.shards = shards,
                                                           .shares_threads = moldau_config.shards_share_threads,
                                                           .memory_limit_bytes = memory_bytes,
                                                           .heap_trim_interval_ms = 60'000,
                                                           .on_signal = on_signal,
                                                           .is_private = raft::may_hold_secrets});
  runtime::ExitDeadline exit_deadline;
  environment->run([&] { return serve(*environment, std::move(config), options, stop, outcome, exit_deadline); });
  return outcome;
}

}  // namespace moldau::server
