// NodeQuorum: this node's metadata quorum components. A controller is a voter, possibly the only one; a broker is an
// observer. Also connects the ControllerChannel.
//
// Owned by the node and called on shard 0. The components run on the quorum shard.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "quorum/active_controller.h"
#include "quorum/controller_channel.h"
#include "quorum/metadata_replica.h"
#include "quorum/remote_controller.h"
#include "quorum/voter.h"
#include "replicas/replicas.h"
#include "runtime/periodic_work.h"
#include "server/peer_names.h"

namespace moldau::server {

class NodeQuorum {
 public:
  // `on_fatal` is called with an error message if the node cannot continue.
  NodeQuorum(runtime::Environment& environment, const metadata::LoadedConfig& config, replicas::Replicas& replicas,
             quorum::ControllerChannel& channel, client::SecurityPtr to_controllers,
             std::function<void(const std::string&)> on_fatal)
      : environment_(environment),
        config_(config),
        replicas_(replicas),
        channel_(channel),
        to_controllers_(std::move(to_controllers)),
        on_fatal_(std::move(on_fatal)) {}

  // Queries the controllers for the cluster ID, for a node that joins an existing quorum. Waits up to
  // initial.broker.registration.timeout.ms. The error includes advice for the operator.
  [[nodiscard]] runtime::task<result<std::string, std::string>> discover_cluster_id();
  // For a static voter with an empty disk: waits for another voter to report a cluster ID. If all other voters respond
  // that they have no cluster ID, this function returns an empty string on the voter with the lowest node ID, which
  // must then generate the cluster ID. Fails on shutdown.
  [[nodiscard]] runtime::task<result<std::string, std::string>> agree_on_cluster_id();

  // Reads the metadata log and its latest snapshot. Normally writes nothing. If the log or snapshot is corrupt and the
  // other controllers have a leader, the log directory is moved aside so that the log is replicated again. The error
  // includes advice for the operator.
  [[nodiscard]] runtime::task<result<void, std::string>> read(std::string cluster_id);
  // Opens the log for writing, and starts the voter. No request may reach the voter before this returns.
  [[nodiscard]] runtime::task<result<void, std::string>> start();
  // A sole voter becomes the leader of the next epoch, and any other node follows the leader. Returns once this node
  // has all committed records.
  [[nodiscard]] runtime::task<result<void, std::string>> follow();

  // The problem that prevents this node from participating in the quorum, with advice; empty if none. Thread-safe.
  [[nodiscard]] std::string problem() const { return *problem_.load(); }

  // The latest committed metadata image.
  [[nodiscard]] runtime::task<metadata::MetadataImagePtr> image();
  // See MetadataState::image_when_fenced().
  [[nodiscard]] runtime::task<metadata::MetadataImagePtr> image_when_fenced();
  // The latest image that was published to the shards; null before publish_to_shards(). Thread-safe.
  [[nodiscard]] metadata::MetadataImagePtr published_image() const { return published_image_.load(); }
  // Waits until the image contains the record at `offset`. Returns false on shutdown or after
  // initial.broker.registration.timeout.ms.
  [[nodiscard]] runtime::task<bool> wait_for_offset(Offset offset);
  // Publishes the current image, and every later one, to all shards.
  [[nodiscard]] runtime::task<void> publish_to_shards();
  // In a multi-voter quorum, stops participating in elections, and resigns if this node is the leader. Call before
  // closing the controller listener, because the other voters cannot fetch from this node after that.
  [[nodiscard]] runtime::task<void> resign();
  [[nodiscard]] runtime::task<void> stop();

 private:
  using Status = result<void, std::string>;
  [[nodiscard]] storage::LogOptions log_options() const;
  [[nodiscard]] quorum::MetadataPublisher::Steps publisher_callbacks();
  [[nodiscard]] runtime::task<Status> read_on_shard(std::string cluster_id);
  [[nodiscard]] runtime::task<Status> move_corrupt_log_aside(std::string cluster_id, std::string corruption);
  [[nodiscard]] runtime::task<bool> peers_have_leader(std::string cluster_id);
  void set_problem(std::string text) { problem_.store(std::make_shared<const std::string>(std::move(text))); }
  void update_problem();
  void refresh_peer_names();
  [[nodiscard]] runtime::task<Status> open_controller(const std::string& cluster_id);
  [[nodiscard]] Status check_sole_voter_log() const;
  void report_fatal_error(const std::string& reason);
  void open_replica(const std::string& cluster_id);
  [[nodiscard]] runtime::task<Status> start_on_shard();
  [[nodiscard]] runtime::task<Status> follow_on_shard();
  [[nodiscard]] runtime::task<Status> take_over_if_requested();
  [[nodiscard]] runtime::task<Status> catch_up();
  [[nodiscard]] runtime::task<void> stop_on_shard();
  [[nodiscard]] int64_t registration_deadline_us() const;
  [[nodiscard]] runtime::task<bool> poll_until(std::function<runtime::task<bool>(int64_t)> wait, int64_t deadline_us);
  [[nodiscard]] std::optional<raft::Server> leader() const;

  runtime::Environment& environment_;
  const metadata::LoadedConfig& config_;
  replicas::Replicas& replicas_;
  quorum::ControllerChannel& channel_;
  client::SecurityPtr to_controllers_;
  std::function<void(const std::string&)> on_fatal_;
  std::atomic<std::shared_ptr<const std::string>> problem_{std::make_shared<const std::string>()};
  std::atomic<metadata::MetadataImagePtr> published_image_;

  // The following members are used only on the quorum shard.
  std::unique_ptr<quorum::MetadataState> state_;
  std::unique_ptr<raft::Quorum> quorum_;  // quorum_, controller_ and voter_ are set only on controllers
  std::unique_ptr<quorum::ActiveController> controller_;
  std::unique_ptr<quorum::Voter> voter_;
  std::unique_ptr<quorum::MetadataReplica> replica_;  // replica_ and remote_ are null on a standalone node
  std::unique_ptr<quorum::RemoteController> remote_;
  std::unique_ptr<runtime::PeriodicWork> periodic_tasks_;
  std::optional<int64_t> problem_since_ms_;
  PeerNames peer_names_{environment_.network()};
};

}  // namespace moldau::server
