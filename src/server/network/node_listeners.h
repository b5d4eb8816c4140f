// NodeListeners: reconciles the node's listeners with its effective configuration (KIP-226). Opens, rebinds and closes
// listeners, and updates their security.
//
// Owned by the node; runs on shard 0. The node starts with the statically configured listeners. Later failures are not
// fatal: they are reported as problems and retried every 10 seconds. See docs/internals/connections.md.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "metadata/config/dynamic_listeners.h"
#include "metadata/config/load_node_config.h"
#include "runtime/periodic_work.h"
#include "server/network/acceptor.h"
#include "server/network/node_security.h"

namespace moldau::server {

struct ListenerStatus {
  metadata::NodeConfig node;                // `network.listeners` holds the open, advertised listeners
  std::vector<runtime::Address> addresses;  // bound address of each of those listeners
  std::vector<std::shared_ptr<const tls::Context>> certificates;  // per listener; null without TLS
  metadata::EffectiveConfig config{{}};                           // the effective configuration
  std::vector<std::string> problems;                              // one message per unapplied setting
  bool has_secure_listener = false;  // any listener uses TLS or SASL, even if closed or not advertised
};

class NodeListeners {
 public:
  using Status = result<void, std::string>;  // the error includes advice for the operator

  struct SessionCallbacks {
    Acceptor::ConnectionHandler serve_broker;
    Acceptor::ConnectionHandler serve_controller;
    std::function<runtime::task<void>(std::string listener_name)> close;  // closes all of a listener's sessions
    std::function<void()> close_one;                                      // see Acceptor::on_max_connections_exceeded
  };

  // `config` and `security` must outlive this object.
  NodeListeners(runtime::Environment& environment, const metadata::LoadedConfig& config, NodeSecurity& security,
                MetricRegistry& metrics, SessionCallbacks sessions);

  // Binds the statically configured listeners. NodeSecurity::load() must have been called first.
  [[nodiscard]] Status open();
  // Until this is called, the broker's listeners refuse connections, as Kafka's do. Closing them instead would make
  // some clients fail, and the controller take this process for the one that it has replaced.
  [[nodiscard]] Status accept_clients() { return broker_acceptor_.start(); }
  // New connections to the broker wait, for the rest of a shutdown.
  void hold_clients() { broker_acceptor_.pause(); }
  // Validates a proposed effective configuration.
  [[nodiscard]] runtime::task<Status> check(metadata::EffectiveConfig effective) const;
  // Applies the connection limits immediately. Returns once the listeners are updated, which may require file I/O.
  [[nodiscard]] runtime::task<void> update(metadata::EffectiveConfig effective, quotas::ClientQuotas quotas);
  // Waits for the updates that have already started.
  [[nodiscard]] runtime::task<void> wait_for_updates();
  // Prevents further updates. join() waits for any update in progress.
  void stop_updates() { is_stopping_ = true; }
  [[nodiscard]] runtime::task<void> join();
  void close();

  // Returns a snapshot of the listeners' current state. Thread-safe.
  [[nodiscard]] std::shared_ptr<const ListenerStatus> status() const { return status_.load(); }

 private:
  [[nodiscard]] runtime::task<void> reconcile();
  [[nodiscard]] runtime::task<void> remove_all_but(const std::vector<metadata::ListenerEndpoint>& desired);
  [[nodiscard]] runtime::task<Status> listen(const metadata::ListenerEndpoint& listener);
  void set_limits();
  void publish(std::vector<std::string> problems);
  void watch();
  void warn_of_expiry();

  runtime::Environment& environment_;
  const metadata::NodeConfig& config_;
  NodeSecurity& security_;
  std::function<runtime::task<void>(std::string)> close_sessions_;
  Gauge& problem_count_;
  Acceptor broker_acceptor_;
  Acceptor controller_acceptor_;
  metadata::EffectiveConfig effective_;  // the latest configuration
  quotas::ClientQuotas quotas_;
  metadata::ConfiguredListeners configured_;  // as of the last update; some may not be open
  std::atomic<std::shared_ptr<const ListenerStatus>> status_{std::make_shared<const ListenerStatus>()};
  runtime::Mutex update_mutex_;
  runtime::PeriodicWork watch_;
  bool is_watching_ = false;
  bool is_stopping_ = false;
  int64_t last_expiry_warning_ms_ = 0;
};

}  // namespace moldau::server
