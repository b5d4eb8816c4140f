// Runs a node in this process until a signal or a fatal error stops it.
#pragma once

#include <functional>
#include <string>

#include "metadata/config/load_node_config.h"
#include "server/node.h"

namespace moldau::server {

struct RunOptions {
  // Called on shard 0 before the node starts. The result is kept alive until the node has stopped, so that the HTTP
  // port also responds during recovery and shutdown. An error ends the startup.
  std::function<result<std::shared_ptr<void>, std::string>(Node&)> on_starting;
  std::function<void(Node&)> on_ready;  // called on shard 0 when the node serves clients
};

// Returns once the node has stopped: success after SIGTERM, SIGINT or SIGHUP, or the message for a startup or fatal
// error.
[[nodiscard]] result<void, std::string> run_server(metadata::LoadedConfig config, RunOptions options);

}  // namespace moldau::server
