// Validation rules for dynamic listener updates (KIP-226). Pure, thread-safe functions.
//
// As in Apache Kafka with KRaft, a broker advertises only the listeners that it registered at startup. Advertised
// listeners cannot be removed, and controller listeners cannot be changed.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "metadata/config/config.h"
#include "metadata/config/node_config.h"

namespace moldau::metadata {

// Returns the broker listeners configured in `effective`, for a node that started with `initial`. The error is a
// user-facing message.
[[nodiscard]] result<std::vector<ListenerEndpoint>, std::string> dynamic_listeners(const NetworkConfig& initial,
                                                                                   const EffectiveConfig& effective);

// A node's broker listeners, and the config that they were derived from.
struct ConfiguredListeners {
  std::vector<ListenerEndpoint> endpoints;
  EffectiveConfig config;
};

// Checks that a single request may change `before` into `after`. The error is a user-facing message.
[[nodiscard]] result<void, std::string> check_listener_change(const ConfiguredListeners& before,
                                                              const ConfiguredListeners& after);

// Whether a socket bound for `bound` can also serve `desired`. Port 0 matches any port.
[[nodiscard]] bool has_same_address(const ListenerEndpoint& bound, const ListenerEndpoint& desired);

}  // namespace moldau::metadata
