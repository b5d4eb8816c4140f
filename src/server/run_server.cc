#include "server/run_server.h"

#include <cstring>

#include "base/log.h"
#include "raft/format.h"
#include "runtime/real/environment.h"
#include "runtime/signal.h"

namespace moldau::server {

using runtime::task;
using Outcome = result<void, std::string>;

namespace {

struct StopRequest {
  bool asked = false;
  std::string failure;  // the fatal error, if that is the reason to stop
  runtime::Signal changed;
  Node* node = nullptr;  // while it starts

  void ask() {
    asked = true;
    changed.notify_all();
    if (node != nullptr) node->give_up_start();
  }
};

task<void> serve(runtime::Environment& environment, metadata::LoadedConfig config, const RunOptions& options,
                 StopRequest& stop, Outcome& outcome) {
  Node node(environment, std::move(config));
  const std::shared_ptr<void> kept = options.on_starting ? options.on_starting(node) : nullptr;
  node.on_fatal = [&stop](const std::string& why) {
    stop.failure = why;
    stop.ask();
  };
  stop.node = &node;
  outcome = co_await node.start();
  stop.node = nullptr;
  // A start that a signal has ended did not fail.
  if (!outcome && stop.asked && stop.failure.empty()) outcome = Outcome{};
  if (outcome && node.is_ready()) {
    if (options.on_ready) options.on_ready(node);
    while (!stop.asked) co_await stop.changed.wait();
    log_info("stopping");
  }
  co_await node.stop();
  if (outcome && !stop.failure.empty()) outcome = fail(stop.failure);
  if (outcome) log_info("stopped cleanly");
}

}  // namespace

Outcome run_server(metadata::LoadedConfig config, RunOptions options) {
  StopRequest stop;
  Outcome outcome;
  const auto on_signal = [&stop](int signal) {
    log_info("received SIG{}", sigabbrev_np(signal));
    stop.ask();
  };
  const auto environment = runtime::make_real_environment(
      {.shards = options.shards, .on_signal = on_signal, .is_private = raft::may_hold_secrets});
  environment->run([&] { return serve(*environment, std::move(config), options, stop, outcome); });
  return outcome;
}

}  // namespace moldau::server
