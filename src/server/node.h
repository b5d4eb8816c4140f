// Node: creates the parts of a Moldau process, connects them, and starts and stops them in order.
//
// Runs in a real or simulated Environment. Call start() and stop() once each, on shard 0; stop() also after a failed
// start.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/metrics.h"
#include "broker/broker.h"
#include "broker/broker_facts.h"
#include "coordinators/group_coordinators.h"
#include "coordinators/remote_verifier.h"
#include "coordinators/share_coordinators.h"
#include "coordinators/share_readers.h"
#include "coordinators/transaction_coordinators.h"
#include "quorum/controller_channel.h"
#include "replicas/cleaner.h"
#include "replicas/clock_watch.h"
#include "replicas/cordoned_directories.h"
#include "replicas/directory_assignments.h"
#include "replicas/directory_failures.h"
#include "replicas/isr_updates.h"
#include "replicas/lifecycle.h"
#include "replicas/link_watch.h"
#include "replicas/maintenance.h"
#include "replicas/repairer.h"
#include "replicas/replica_fetchers.h"
#include "replicas/replica_mover.h"
#include "replicas/scrubber.h"
#include "replicas/unclean_shutdown.h"
#include "replicas/withdrawals.h"
#include "runtime/network.h"
#include "server/node_listeners.h"
#include "server/node_quorum.h"
#include "server/node_security.h"
#include "server/shard_sessions.h"

namespace moldau::server {

class Node final : private replicas::Subscriber {
 public:
  Node(runtime::Environment& environment, metadata::LoadedConfig config);
  ~Node() override;

  // Opens the directories, loads the metadata and the logs, registers, and listens. The error is a sentence that says
  // what to do.
  [[nodiscard]] runtime::task<result<void, std::string>> start();

  // Closes the connections and the logs, and marks the directories as cleanly stopped, so that the next start need not
  // recover.
  [[nodiscard]] runtime::task<void> stop();

  // Ends a start that waits for other nodes; it then fails. On shard 0.
  void give_up_start() { replicas_.is_stopping = true; }

  // Called at most once, on shard 0, with a sentence, if the node cannot continue. If null, the node continues as far
  // as possible.
  std::function<void(const std::string&)> on_fatal;

  [[nodiscard]] broker::Broker& broker() { return broker_; }
  [[nodiscard]] bool is_ready() const { return is_ready_; }
  // Why the node is not ready, a sentence for its operator. From any thread.
  [[nodiscard]] std::string obstacle() const;
  // What an operator should mend although the node runs, a sentence each. From any thread.
  [[nodiscard]] std::vector<std::string> problems() const;
  // The broker's listeners as they are now. From any thread.
  [[nodiscard]] std::shared_ptr<const ListenerStatus> listeners() const { return listeners_.status(); }
  [[nodiscard]] size_t memory_limit_bytes() const { return environment_.memory_limit_bytes(); }

  // Calls `tell` once every shard has had a turn: none hangs. From any thread.
  void visit_shards(std::function<void()> tell) const;

  // Metrics that are counted as things happen. From any thread.
  [[nodiscard]] std::vector<MetricFamily> counted() const;
  // Measures the other metrics, such as sizes, offsets and lags, on the shards. From any thread. `tell` is called on
  // shard 0, with null if the node is not serving.
  struct Measured {
    broker::BrokerFacts broker;  // for broker::broker_metrics, which may take long
    std::vector<MetricFamily> others;
  };
  using Tell = std::move_only_function<void(std::optional<Measured>)>;
  void measure(Tell tell);

 private:
  [[nodiscard]] runtime::task<result<void, std::string>> open_directories();
  [[nodiscard]] runtime::task<result<std::string, std::string>> agree_on_cluster_id();
  [[nodiscard]] runtime::task<result<void, std::string>> check_replicas();
  [[nodiscard]] runtime::task<result<void, std::string>> register_controller();
  [[nodiscard]] runtime::task<result<void, std::string>> start_broker();
  [[nodiscard]] bool has_other_brokers(const metadata::MetadataImage& image) const;
  [[nodiscard]] runtime::task<void> wait_for_features();
  void set_obstacle(std::string text) { obstacle_.store(std::make_shared<const std::string>(std::move(text))); }
  [[nodiscard]] result<void, std::string> bind();
  runtime::task<void> broker_settings_changed(const metadata::MetadataImage& image) override;
  [[nodiscard]] NodeListeners::Sessions sessions_of_listeners();
  [[nodiscard]] runtime::task<void> close_sessions(std::string listener_name);
  void make_sessions();
  [[nodiscard]] runtime::task<void> stop_sessions();
  void end(const std::string& why);
  [[nodiscard]] runtime::task<void> close_a_clients_connection();
  [[nodiscard]] runtime::task<void> measure_and_tell(Tell tell);

  runtime::Environment& environment_;
  metadata::LoadedConfig config_;
  NodeSecurity security_;
  replicas::Replicas replicas_;
  quorum::ControllerChannel controller_;
  NodeQuorum quorum_;
  replicas::Lifecycle lifecycle_;
  replicas::IsrUpdates isr_updates_;
  replicas::ReplicaFetchers fetchers_;
  replicas::LinkWatch link_watch_{replicas_, fetchers_, lifecycle_};
  replicas::CordonedDirectories cordoned_directories_;
  replicas::DirectoryAssignments assignments_;
  replicas::Cleaner cleaner_;
  replicas::Scrubber scrubber_;
  replicas::Repairer repairer_;
  replicas::Withdrawals withdrawals_;
  replicas::UncleanShutdown unclean_shutdown_;
  replicas::ReplicaMover mover_;
  replicas::DirectoryFailures directory_failures_;
  std::unique_ptr<replicas::ClockWatch> clock_watch_;
  std::unique_ptr<replicas::Maintenance> maintenance_;
  coordinators::RemoteVerifier remote_verifier_;
  coordinators::TransactionCoordinators transactions_;
  coordinators::ShareCoordinators shares_;
  coordinators::ShareReaders share_readers_;
  coordinators::GroupCoordinators groups_;
  schedules::Schedules schedules_;
  broker::Broker broker_;
  std::vector<std::unique_ptr<ShardSessions>> sessions_;
  NodeListeners listeners_;
  runtime::Scope background_;  // on shard 0
  std::atomic<bool> is_ready_{false};
  // Whether the controller's listeners serve. Other brokers need the controller while this one still opens its logs:
  // without heartbeats it would fence them all.
  std::atomic<bool> serves_nodes_{false};
  std::atomic<std::shared_ptr<const std::string>> obstacle_;
  bool started_ = false;
  bool logs_are_open_ = false;      // all logs are open and recovered; otherwise a stop must not be marked as clean
  bool are_logs_in_doubt_ = false;  // until they are compared with other replicas; likewise
};

}  // namespace moldau::server
