// Runs a node's HTTP server, which serves metrics, health checks and the web console.
#pragma once

#include <memory>
#include <string>

#include "server/node.h"

namespace moldau::cli {

// Starts the HTTP server at moldau.http.listener. Releasing the returned pointer stops the server, and must happen
// before the node is destroyed. It is null if the listener is disabled, or if only its default address is taken.
[[nodiscard]] result<std::shared_ptr<void>, std::string> start_http(server::Node& node,
                                                                    const metadata::LoadedConfig& config);

}  // namespace moldau::cli
