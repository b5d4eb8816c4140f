// What a node tells systemd when it runs as a service of Type=notify: that it serves clients, and that its shards are
// alive. Without a service manager, nothing happens.
#pragma once

#include <memory>
#include <string_view>

#include "server/node.h"

namespace moldau::cli {

// `state` is an assignment of sd_notify(3), such as "READY=1".
void tell_service_manager(std::string_view state);

// Tells the service manager that the node is alive, as often as WatchdogSec= asks, each time after every shard has
// answered; and while the node cannot serve, for what it waits. Stops when the returned pointer is released, which must
// happen before the node is destroyed. Call it once the environment runs: the thread must not take the signals that the
// node waits for.
[[nodiscard]] std::shared_ptr<void> feed_watchdog(server::Node& node);

}  // namespace moldau::cli
