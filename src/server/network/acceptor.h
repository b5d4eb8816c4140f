// Acceptor: binds listeners and enforces their connection limits. The node has one acceptor for the broker's
// listeners and one for the controller's, and counts their connections separately.
//
// The acceptor consults ConnectionQuotas before accepting a connection, and gives each connection a ticket: an RAII
// handle that holds the connection's slot in the quotas until the connection is destroyed. The acceptor runs on shard
// 0; connections and their tickets may be destroyed on any shard. See docs/internals/connections.md.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/metrics.h"
#include "base/result.h"
#include "metadata/config/config.h"
#include "metadata/config/node_config.h"
#include "runtime/environment.h"
#include "security/quotas/limits.h"
#include "server/network/connection_quotas.h"

namespace moldau::server {

class Acceptor {
 public:
  // Called on the shard that the connection was assigned to.
  using ConnectionHandler = std::function<void(std::unique_ptr<runtime::Connection>, const std::string& listener_name)>;

  // `config` must outlive the acceptor.
  Acceptor(runtime::Environment& environment, const metadata::NodeConfig& config, MetricRegistry& metrics,
           ConnectionHandler serve);
  ~Acceptor();

  // Binds a listener to the first usable address in `hosts`. An existing listener with this name is rebound and keeps
  // its connections; on failure, it keeps its previous address. Resolving a host name blocks the shard; see
  // Network::resolve_host. Call set_limits() before the next event loop iteration. The error includes advice for the
  // operator.
  [[nodiscard]] result<void, std::string> listen(const metadata::ListenerEndpoint& endpoint,
                                                 const std::vector<std::string>& hosts);
  // Until this is called, the ports are bound but refuse connections. The error includes advice for the operator.
  [[nodiscard]] result<void, std::string> start();
  // Leaves all further connections in the listen backlog.
  void pause();
  // Stops accepting on one listener; its connections stay open.
  void close(std::string_view listener_name);
  // Applies the connection limits of the effective configuration. `quotas` supplies the per-IP connection rate quotas
  // from the cluster metadata (KIP-612).
  void set_limits(const metadata::EffectiveConfig& effective, const quotas::ClientQuotas& quotas);
  // `close_one` is called on shard 0 when max.connections is exceeded, and must close one client connection.
  void on_max_connections_exceeded(std::function<void()> close_one);
  void close();

  struct Binding {
    metadata::ListenerEndpoint endpoint;  // as configured, but with the bound port
    runtime::Address address;
  };
  // Null if the listener is closed.
  [[nodiscard]] std::optional<Binding> binding(std::string_view listener_name) const;

 private:
  class ListenerEntry;
  class Ticket;
  struct State;

  [[nodiscard]] ListenerEntry* find(std::string_view listener_name) const;
  [[nodiscard]] result<void, std::string> bind(ListenerEntry& entry, const metadata::ListenerEndpoint& endpoint,
                                               const std::string& host);
  void unbind(ListenerEntry& entry);

  runtime::Environment& environment_;
  const metadata::NodeConfig& config_;
  ConnectionHandler serve_;
  std::shared_ptr<State> state_;
  bool is_started_ = false;
  std::vector<std::unique_ptr<ListenerEntry>> entries_;  // includes closed listeners, which may still have tickets
};

}  // namespace moldau::server
