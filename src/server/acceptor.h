// Acceptor: binds a set of listeners and enforces their connection limits. The node has one acceptor for the broker's
// listeners and one for the controller's, and counts their connections separately.
//
// The acceptor consults ConnectionQuotas before it accepts a connection, and gives each connection a ticket for its
// place. When the connection is destroyed, the ticket frees the place. The acceptor lives on shard 0; connections and
// their tickets may end on any shard. See docs/internals/connections.md.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/metrics.h"
#include "base/result.h"
#include "metadata/config/config_map.h"
#include "metadata/config/node_config.h"
#include "quotas/limits.h"
#include "runtime/environment.h"
#include "server/connection_quotas.h"

namespace moldau::server {

using Listeners = std::vector<metadata::ListenerEndpoint>;

// The connection limits for these listeners, from the node's effective configuration.
[[nodiscard]] ConnectionLimits connection_limits(const metadata::ConfigMap& effective, const Listeners& listeners,
                                                 const metadata::NodeConfig& config);
// Adds what the cluster's metadata allows each address (KIP-612).
void add_rates_of_addresses(ConnectionLimits& limits, const quotas::ClientQuotas& quotas);

class Acceptor {
 public:
  // Called on the shard that the connection was assigned to.
  using Serve = std::function<void(std::unique_ptr<runtime::Connection>, const std::string& listener_name)>;

  // `listeners` and `network` must outlive the acceptor.
  Acceptor(runtime::Environment& environment, const Listeners& listeners, const metadata::NetworkConfig& network,
           MetricRegistry& metrics);
  ~Acceptor();

  // The error is a sentence that says what to do.
  [[nodiscard]] result<void, std::string> bind(Serve serve);
  void set_limits(ConnectionLimits limits);
  // `close_one` is called on shard 0 when there are more connections than max.connections, and must close one of a
  // client's.
  void on_excess(std::function<void()> close_one);
  void close();

  // The bound addresses, in the order of the listeners.
  [[nodiscard]] std::vector<runtime::Address> addresses() const;

 private:
  class Door;
  class Ticket;
  struct State;

  runtime::Environment& environment_;
  const Listeners& listeners_;
  const metadata::NetworkConfig& network_;
  std::shared_ptr<State> state_;
  std::vector<std::unique_ptr<Door>> doors_;
};

}  // namespace moldau::server
