// Runs the HTTP server of a node, which serves its metrics, its health and the console.
#pragma once

#include <memory>
#include <string>

#include "server/node.h"

namespace moldau::cli {

// Starts the server at moldau.http.listener, which must be set; it stops when the returned pointer is released, which
// must happen before the node is destroyed. Returns null, after logging the reason, if the port cannot be opened.
[[nodiscard]] std::shared_ptr<void> start_http(server::Node& node, const metadata::LoadedConfig& config);

}  // namespace moldau::cli
