// NodeListeners: keeps the node's listeners as its effective configuration wants them (KIP-226): opens, moves and
// closes them, and has their security updated.
//
// Owned by the node, on shard 0. The node starts with the listeners of its file. What fails later does not end the
// node: it is a problem, and is tried again every 10 seconds. See docs/internals/connections.md.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "metadata/config/dynamic_listeners.h"
#include "metadata/config/load_node_config.h"
#include "runtime/periodic_work.h"
#include "server/acceptor.h"
#include "server/node_security.h"

namespace moldau::server {

struct ListenerStatus {
  metadata::NodeConfig node;                // `network.listeners` has those that are open and advertised
  std::vector<runtime::Address> addresses;  // that these are bound to, in the same order
  std::vector<std::shared_ptr<const tls::Context>> certificates;  // likewise; null without TLS
  metadata::ConfigMap config;                                     // the effective configuration
  std::vector<std::string> problems;                              // where the listeners differ from it, a sentence each
  bool has_secure_listener = false;  // with TLS or SASL; also if it is not open or not advertised
};

class NodeListeners {
 public:
  using Done = result<void, std::string>;  // the error is a sentence that says what to do

  struct Sessions {
    Acceptor::Serve of_broker;
    Acceptor::Serve of_controller;
    std::function<runtime::task<void>(std::string listener_name)> close;  // all of one listener
    std::function<void()> close_one;                                      // see Acceptor::on_excess
  };

  // `config` and `security` must outlive this.
  NodeListeners(runtime::Environment& environment, const metadata::LoadedConfig& config, NodeSecurity& security,
                MetricRegistry& metrics, Sessions sessions);

  // Binds the listeners of the file, whose security must be loaded.
  [[nodiscard]] Done open();
  // Whether the node accepts a change of its configuration to `effective`.
  [[nodiscard]] runtime::task<Done> check(metadata::EffectiveConfig effective) const;
  // Sets the connection limits at once. Returns when the listeners are updated, which needs their files.
  [[nodiscard]] runtime::task<void> update(metadata::EffectiveConfig effective, quotas::ClientQuotas quotas);
  // Returns once the updates that have begun are done.
  [[nodiscard]] runtime::task<void> settle();
  // No further update begins. join() waits for the one that may be under way.
  void stop_updates() { is_stopping_ = true; }
  [[nodiscard]] runtime::task<void> join();
  void close();

  // From any thread.
  [[nodiscard]] std::shared_ptr<const ListenerStatus> status() const { return status_.load(); }

 private:
  [[nodiscard]] runtime::task<void> reconcile();
  [[nodiscard]] runtime::task<void> remove_all_but(const std::vector<metadata::ListenerEndpoint>& wanted);
  [[nodiscard]] runtime::task<Done> listen(const metadata::ListenerEndpoint& listener);
  void set_limits();
  void publish(std::vector<std::string> problems);
  void watch();
  void warn_of_expiry();

  runtime::Environment& environment_;
  const metadata::NodeConfig& config_;
  NodeSecurity& security_;
  std::function<runtime::task<void>(std::string)> close_sessions_;
  Gauge& problem_count_;
  Acceptor of_broker_;
  Acceptor of_controller_;
  metadata::EffectiveConfig effective_;  // the newest
  quotas::ClientQuotas quotas_;
  metadata::ConfiguredListeners configured_;  // by the last update; not all of them may be open
  std::atomic<std::shared_ptr<const ListenerStatus>> status_{std::make_shared<const ListenerStatus>()};
  runtime::Mutex updating_;
  runtime::PeriodicWork watch_;
  bool is_watching_ = false;
  bool is_stopping_ = false;
  int64_t warned_of_expiry_ms_ = 0;
};

}  // namespace moldau::server
