// Node: creates and wires the components of a Moldau process, and starts and stops them in order.
//
// Runs in a real or simulated Environment. Call start() and stop() once each, on shard 0; call stop() even if start()
// fails.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/metrics.h"
#include "broker/broker.h"
#include "broker/metrics/broker_stats.h"
#include "quorum/controller_channel.h"
#include "replicas/alter_partition_manager.h"
#include "replicas/lifecycle.h"
#include "replicas/maintenance/clock_monitor.h"
#include "replicas/maintenance/directory_failures.h"
#include "replicas/maintenance/maintenance.h"
#include "replicas/maintenance/withdrawals.h"
#include "replicas/unclean_shutdown.h"
#include "runtime/network.h"
#include "server/components.h"
#include "server/hung_shutdown.h"
#include "server/network/node_listeners.h"
#include "server/network/node_security.h"
#include "server/network/node_sessions.h"
#include "server/node_balancer.h"
#include "server/node_quorum.h"
#include "server/offset_sampler.h"
#include "server/peer_counts.h"
#include "server/shutdown_deadline.h"
#include "server/startup/status.h"
#include "tiers/tiered_storage.h"

namespace moldau::server {

class Node final : private replicas::Subscriber {
 public:
  Node(runtime::Environment& environment, metadata::LoadedConfig config, tiers::TieringOptions tiering = {});
  ~Node() override;

  // Opens the directories, loads the metadata and logs, registers with the controller, and starts serving. The error
  // includes advice for the operator.
  [[nodiscard]] runtime::task<result<void, std::string>> start();

  // Closes the connections and logs, and writes the clean shutdown markers so that the next startup can skip recovery.
  [[nodiscard]] runtime::task<void> stop();

  // Makes start() fail if it is waiting for other nodes. Call on shard 0.
  void abort_startup() {
    replicas_.is_stopping = true;
    begin_shutdown();
  }

  // Called at most once, on shard 0, with the message for a fatal error. If unset, the error is only logged and the
  // node keeps running.
  std::function<void(const std::string&)> on_fatal;
  // Called on shard 0 if a hung disk keeps stop() from returning, and must end the process (hung_shutdown.h).
  std::function<void(const std::string&)> on_hung_shutdown;

  [[nodiscard]] broker::Broker& broker() { return broker_; }
  [[nodiscard]] bool is_ready() const { return is_ready_; }
  // The reason the node is not ready, for the operator. Thread-safe.
  [[nodiscard]] std::string not_ready_reason() const;
  // The node's metadata; not null if the node is ready. Thread-safe.
  [[nodiscard]] metadata::MetadataImagePtr image() const { return quorum_.published_image(); }
  // Whether the metadata was up to date within the last broker.session.timeout.ms. Thread-safe.
  [[nodiscard]] bool has_controller_contact() const;
  // Non-fatal problems that an operator should fix, one message each. Thread-safe.
  [[nodiscard]] std::vector<std::string> problems() const;
  // The current state of the broker listeners. Thread-safe.
  [[nodiscard]] std::shared_ptr<const ListenerStatus> listeners() const { return listeners_.status(); }
  [[nodiscard]] size_t memory_limit_bytes() const { return environment_.memory_limit_bytes(); }

  // Liveness check: calls `callback` after every shard's event loop has run a posted task, which shows that no shard is
  // hung. Thread-safe.
  void ping_shards(std::function<void()> callback) const;

  // Returns the counters, gauges and histograms that the shards update as events occur. Thread-safe.
  [[nodiscard]] std::vector<MetricFamily> recorded_metrics() const;
  // Collects the on-demand metrics, such as sizes, offsets and lag, from the shards. Thread-safe. `callback` runs on
  // shard 0, with null if the node is not serving.
  struct Measurements {
    broker::BrokerStats broker;  // input for broker::broker_metrics, which may be slow
    std::vector<MetricFamily> others;
  };
  using MeasureCallback = std::move_only_function<void(std::optional<Measurements>)>;
  void measure(MeasureCallback callback);
  // Samples the cluster's offsets. Thread-safe, but wait for one sample before requesting the next. `callback` runs on
  // shard 0 before stop() ends, or never if the node is not serving.
  using SampleCallback = std::move_only_function<void(OffsetSample)>;
  void sample_offsets(SampleCallback callback);

 private:
  [[nodiscard]] runtime::task<result<void, std::string>> open_directories();
  [[nodiscard]] runtime::task<result<std::string, std::string>> agree_on_cluster_id();
  [[nodiscard]] runtime::task<result<void, std::string>> check_replicas();
  runtime::task<void> warn_of_lockouts(metadata::MetadataImagePtr image, bool are_brokers_included);
  [[nodiscard]] runtime::task<result<void, std::string>> start_broker();
  [[nodiscard]] result<void, std::string> bind();
  [[nodiscard]] result<void, std::string> serve_clients();
  runtime::task<void> broker_settings_changed(const metadata::MetadataImage& image) override;
  [[nodiscard]] NodeListeners::SessionCallbacks session_callbacks();
  void on_fatal_error(const std::string& reason);
  [[nodiscard]] runtime::task<void> on_hung_disk();
  void begin_shutdown();
  [[nodiscard]] runtime::task<void> hand_over();
  runtime::task<void> close_clients();
  [[nodiscard]] runtime::task<void> stop_components();
  [[nodiscard]] runtime::task<void> collect_measurements(MeasureCallback callback);
  [[nodiscard]] runtime::task<void> collect_sample(SampleCallback callback);

  NodeEnvironment environment_;
  metadata::LoadedConfig config_;
  NodeSecurity security_;
  replicas::Replicas replicas_;
  quorum::ControllerChannel controller_;
  NodeQuorum quorum_;
  replicas::Lifecycle lifecycle_;
  ShutdownDeadline shutdown_deadline_{environment_, replicas_, lifecycle_, controller_};
  HungShutdown hung_shutdown_{replicas_};
  replicas::AlterPartitionManager alter_partition_manager_;
  std::unique_ptr<replicas::ClockMonitor> clock_monitor_;
  std::unique_ptr<replicas::Maintenance> maintenance_;
  // The components that the node's startup and shutdown have steps for. Parts::Parts() adds all of them.
  struct Parts {
    Parts(Node& node, tiers::TieringOptions tiering);

    Components all;
    replicas::Withdrawals* withdrawals;
    replicas::UncleanShutdown* unclean_shutdown;
    replicas::DirectoryFailures* directory_failures;
    tiers::TieredStorage* tiers;
    NodeBalancer* balancer;
    broker::Broker* broker;
  };
  Parts parts_;
  broker::Broker& broker_ = *parts_.broker;
  NodeSessions sessions_{broker_, config_.node, security_};
  NodeListeners listeners_;
  OffsetSampler sampler_{broker_};
  replicas::PeerConnections metrics_peers_{peers_for_metrics(replicas_)};
  runtime::Scope background_;  // background tasks, which run on shard 0
  std::atomic<bool> is_ready_{false};
  // Whether the controller listeners are serving. They start serving before the local broker has loaded its logs;
  // otherwise the controller would receive no heartbeats during that time and would fence all other brokers.
  std::atomic<bool> is_controller_serving_{false};
  StartupStatus status_;
  bool started_ = false;
  runtime::Mutex hand_over_mutex_;
  bool must_hand_over_ = false;              // stop() has begun, and hand_over() has not
  std::atomic<bool> logs_are_open_ = false;  // all logs are loaded and recovered; required for a clean shutdown
  bool are_logs_unverified_ = false;         // logs not yet compared with other replicas; no clean shutdown marker
  std::set<std::string> logged_lockouts_;
};

}  // namespace moldau::server
