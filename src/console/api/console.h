// The console is a node's web UI and its API. It runs on its own thread as a Kafka client of the node, so users can see
// and change only what the listener authorizes.
//
// access.h decides who may use the console, and request_budget.h bounds its memory. The HTTP server rejects cross-site
// requests.
#pragma once

#include <memory>

#include "http/page_handler.h"
#include "metadata/config/config_map.h"
#include "server/node.h"

namespace moldau::console {

// `node` must outlive the console. On a broker, the console records its history from now on.
[[nodiscard]] std::unique_ptr<http::PageHandler> make_console(server::Node& node, const metadata::ConfigMap& config);

}  // namespace moldau::console
