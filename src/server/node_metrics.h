// Supplies the data for a node's /metrics, /health and /ready endpoints. Called on the HTTP server's threads. The
// metrics source starts a real thread to detect hung shards, so it is not used in the simulator.
#pragma once

#include <memory>

#include "http/metrics_source.h"
#include "server/node.h"

namespace moldau::server {

// `node` must outlive the result.
[[nodiscard]] std::unique_ptr<http::MetricsSource> make_metrics_source(Node& node);

}  // namespace moldau::server
