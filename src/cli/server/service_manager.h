// Readiness and watchdog notifications to systemd, for a node that runs as a Type=notify service. They are no-ops
// without a service manager.
#pragma once

#include <memory>
#include <string_view>

#include "server/node.h"

namespace moldau::cli {

// `state` is an sd_notify(3) assignment, such as "READY=1".
void notify_service_manager(std::string_view state);

// Sends watchdog keep-alives three times per WatchdogSec=, each only after every shard has responded. While the node is
// not ready, also reports the reason as its status. Stops when the returned pointer is released, which must happen
// before the node is destroyed. Call it only once the environment is running, so that the thread does not receive the
// signals that the node waits for.
[[nodiscard]] std::shared_ptr<void> feed_watchdog(server::Node& node);

}  // namespace moldau::cli
