// Runs a node's HTTP server, which serves metrics, health checks and the web console.
#pragma once

#include <memory>
#include <string>

#include "server/node.h"

namespace moldau::cli {

// Starts the HTTP server at moldau.http.listener, which must be set. Releasing the returned pointer stops the server,
// and must happen before the node is destroyed. Logs the reason and returns null if the port cannot be opened.
[[nodiscard]] std::shared_ptr<void> start_http(server::Node& node, const metadata::LoadedConfig& config);

}  // namespace moldau::cli
