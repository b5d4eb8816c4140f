// The rules for changing a node's listeners at run time (KIP-226). Pure functions, any thread.
//
// As in Apache Kafka with KRaft, a broker advertises only the listeners that it registered with at its start. These
// cannot go, and those of a controller cannot change.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "metadata/config/effective_config.h"
#include "metadata/config/node_config.h"

namespace moldau::metadata {

// The listeners for clients that `effective` asks for, of a node whose file gave `started`. The error is a sentence.
[[nodiscard]] result<std::vector<ListenerEndpoint>, std::string> dynamic_listeners(const NetworkConfig& started,
                                                                                   const EffectiveConfig& effective);

// A node's listeners for clients, and the configuration that they come from.
struct ConfiguredListeners {
  std::vector<ListenerEndpoint> endpoints;
  EffectiveConfig config;
};

// Whether one request may change `before` into `after`. The error is a sentence.
[[nodiscard]] result<void, std::string> check_listener_change(const ConfiguredListeners& before,
                                                              const ConfiguredListeners& after);

// Whether a socket that was bound for `bound` also serves `wanted`. Port 0 stands for any port.
[[nodiscard]] bool has_same_address(const ListenerEndpoint& bound, const ListenerEndpoint& wanted);

}  // namespace moldau::metadata
