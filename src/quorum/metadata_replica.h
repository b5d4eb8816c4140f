// MetadataReplica: fetches the metadata log from the quorum leader (KIP-595), for an observer such as a broker or for a
// follower voter.
//
// Runs on the quorum shard. An observer keeps the log on disk only to avoid downloading it again after a restart. An
// observer's log does not count toward the high watermark, so unlike a voter, an observer does not flush each batch.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "quorum/controller_connection.h"
#include "quorum/fetch_listener.h"
#include "quorum/metadata_state.h"
#include "quorum/raft/observer.h"

namespace moldau::quorum {

struct MetadataReplicaOptions {
  raft::ObserverOptions observer;
  std::string controller_listener;  // the first of controller.listener.names
  client::SecurityPtr security;     // for connections to the controller listener
  int64_t fetch_timeout_ms = 2000;  // controller.quorum.fetch.timeout.ms
  int64_t retry_backoff_ms = 100;
  // Called when the shards have applied everything that the leader had committed at `request_time_us`. The request time
  // is used because the response may be stale if this process was paused.
  std::function<void(int64_t request_time_us)> on_up_to_date;
  std::function<void(const std::string&)>
      on_fatal_error;                       // called once, with a message, if replication fails permanently
  FetchListener* fetch_listener = nullptr;  // null on a broker-only node
};

class MetadataReplica {
 public:
  // The state must outlive this object.
  MetadataReplica(runtime::Environment& environment, MetadataState& state, MetadataReplicaOptions options);

  // Starts fetching in the background.
  void start() { background_.spawn(fetch_until_stopped()); }
  // Waits until the image has reached a high watermark reported by the leader. Returns false on timeout or shutdown.
  [[nodiscard]] runtime::task<bool> wait_until_caught_up(int64_t deadline_us);

  // The active controller; null while it is unknown.
  [[nodiscard]] const std::optional<raft::Server>& leader() const { return observer_.leader(); }

  // The error from the last fetch; empty if it succeeded.
  [[nodiscard]] const std::string& last_error() const { return last_error_; }

  [[nodiscard]] runtime::task<void> stop();

 private:
  using Status = result<void, std::string>;

  runtime::task<void> fetch_until_stopped();
  [[nodiscard]] runtime::task<Status> verify_quorum(std::shared_ptr<client::BrokerConnection> connection,
                                                    const protocol::FetchResponse& fetched);
  [[nodiscard]] runtime::task<Status> verify_last_common_batch(std::shared_ptr<client::BrokerConnection> connection,
                                                               const protocol::FetchResponse& fetched);
  [[nodiscard]] runtime::task<Status> fetch_once(std::shared_ptr<client::BrokerConnection> connection);
  [[nodiscard]] runtime::task<Status> append(raft::Observer::Append append, int64_t request_time_us);
  [[nodiscard]] runtime::task<Status> download_snapshot(client::BrokerConnection& connection, raft::SnapshotId id);
  [[nodiscard]] std::vector<raft::Server> known_servers() const;
  [[nodiscard]] runtime::task<bool> confirm_epoch();
  void on_leader_lost();
  runtime::task<void> persist_epoch();
  // Backs off after a retriable error; returns any other error.
  [[nodiscard]] runtime::task<Status> handle_failure(AppendFailure failure);
  runtime::task<void> back_off(std::string reason);
  runtime::task<void> report_once_applied(int64_t request_time_us);

  MetadataState& state_;
  MetadataReplicaOptions options_;
  raft::Observer observer_;
  ControllerConnection connection_;
  std::weak_ptr<client::BrokerConnection> verified_connection_;  // has passed verify_quorum()
  Offset high_watermark_{-1};        // the leader's high watermark, capped at the local log end offset; -1 if unknown
  bool is_reporting_ = false;        // report_once_applied() is waiting
  bool has_caught_up_ = false;       // has caught up with the leader at least once since startup
  bool was_disconnected_ = false;    // the last fetch failed because the connection closed
  LeaderEpoch persisted_epoch_{-1};  // last epoch written to quorum-state; observers only
  std::string last_error_;
  std::string logged_error_;
  int64_t next_warning_us_ = 0;
  runtime::Signal advanced_;
  runtime::Scope background_;
};

}  // namespace moldau::quorum
