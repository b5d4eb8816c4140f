// Readiness and watchdog notifications to systemd, for a node that runs as a Type=notify service. They are no-ops
// without a service manager.
#pragma once

#include <memory>
#include <string_view>

#include "server/node.h"

namespace moldau::cli {

// `state` is an sd_notify(3) assignment, such as "READY=1".
void notify_service_manager(std::string_view state);

// Starts a thread that sends systemd three watchdog keep-alives per WatchdogSec= period. Once the node is ready, a
// keep-alive is sent only after every shard has responded, so that a stuck shard trips the watchdog. While the node is
// not ready, the thread also reports the reason as the service status.
//
// Returns null if no watchdog is configured. Releasing the pointer stops the thread, and must happen before the node is
// destroyed. Call this function only once the environment is running; otherwise, the thread could receive the shutdown
// signals that the node waits for.
[[nodiscard]] std::shared_ptr<void> start_watchdog_thread(server::Node& node);

}  // namespace moldau::cli
