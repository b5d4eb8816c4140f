#include "cli/dev/dev_node.h"

#include <fmt/format.h>
#include <unistd.h>

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>

#include "base/crash.h"
#include "base/log.h"
#include "cli/build_info.h"
#include "cli/dev/inject_faults.h"
#include "cli/server/start_http.h"
#include "server/run_server.h"

namespace moldau::cli {

namespace fs = std::filesystem;

// Starts a thread that removes `directory` and exits the process once `parent` has exited. The thread polls, because
// PR_SET_PDEATHSIG fires when the parent thread exits, not the parent process.
static std::jthread exit_with_parent(fs::path directory, pid_t parent) {
  return std::jthread([directory = std::move(directory), parent](const std::stop_token& stop) {
    std::mutex mutex;
    std::condition_variable_any sleep_cv;
    std::unique_lock lock(mutex);
    while (getppid() == parent) {
      sleep_cv.wait_for(lock, stop, std::chrono::milliseconds(100), [] { return false; });
      if (stop.stop_requested()) return;
    }
    std::error_code ignored;
    fs::remove_all(directory, ignored);
    _exit(0);
  });
}

ExitCode run_dev_node(const fs::path& directory, int32_t node_id, const ConfigSource& source) {
  DevCluster* cluster = DevCluster::open(directory);
  auto config = load_config(source);
  if (cluster == nullptr || !config) return ExitCode::usage;
  set_log_level(LogLevel::error);
  report_crashes(describe_build());

  server::RunOptions options;
  // Do not start any thread earlier: it must inherit the node's signal mask, or it could receive the shutdown signals
  // that the node waits for.
  options.on_starting = [&, loaded = *config](server::Node& node) -> result<std::shared_ptr<void>, std::string> {
    node.broker().intercept = [cluster, node_id](broker::RequestContext& context, runtime::task<broker::Reply> serve) {
      return inject_faults(*cluster, node_id, context, std::move(serve));
    };
    MOLDAU_TRY(auto server, start_http(node, loaded));
    return std::make_shared<std::pair<std::shared_ptr<void>, std::jthread>>(
        std::move(server), exit_with_parent(directory, cluster->supervisor_pid));
  };
  options.on_ready = [&shared = cluster->nodes.at(static_cast<size_t>(node_id - 1))](server::Node& node) {
    node.listeners()->addresses.front().to_string().copy(shared.address.data(), shared.address.size() - 1);
    shared.state = DevNode::State::ready;
  };
  const auto outcome = server::run_server(std::move(*config), std::move(options));
  if (outcome) return ExitCode::ok;
  fmt::print(stderr, "moldau: {}\n", outcome.error());
  return ExitCode::failed;
}

}  // namespace moldau::cli
