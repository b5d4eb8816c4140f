// NodeQuorum: this node's part in the metadata quorum. A controller is one of its voters, perhaps the only one; a
// broker observes the controllers of others. Connects the ControllerChannel.
//
// Owned by the node and called on shard 0. The parts live on the quorum's shard.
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

namespace moldau::server {

class NodeQuorum {
 public:
  // `end_node` is called with the reason, a sentence, if the node cannot continue.
  NodeQuorum(runtime::Environment& environment, const metadata::LoadedConfig& config, replicas::Replicas& replicas,
             quorum::ControllerChannel& channel, client::SecurityPtr to_controllers,
             std::function<void(const std::string&)> end_node)
      : environment_(environment),
        config_(config),
        replicas_(replicas),
        channel_(channel),
        to_controllers_(std::move(to_controllers)),
        end_node_(std::move(end_node)) {}

  // Asks the controllers for the id of their cluster; for a node that is only a broker. Waits for them up to
  // initial.broker.registration.timeout.ms. The error is a sentence that says what to do, as in the next two.
  [[nodiscard]] runtime::task<result<std::string, std::string>> find_cluster();
  // For a static voter whose disk is empty: the cluster id that another one has. If all others respond that they have
  // none, the voter with the lowest node id gets an empty string, and chooses one. Waits until then.
  [[nodiscard]] runtime::task<result<std::string, std::string>> agree_on_cluster_id();

  // Reads the metadata log and its newest snapshot. Writes nothing, unless these are damaged and the other controllers
  // have a leader: then they are set aside, to be replicated again.
  [[nodiscard]] runtime::task<result<void, std::string>> read(std::string cluster_id);
  // An only voter leads the next epoch. Others take part in the elections, or observe them, and follow the leader.
  // Returns once this node has all that is committed.
  [[nodiscard]] runtime::task<result<void, std::string>> begin();

  // What keeps this node from taking its part, and what to do about it; empty if nothing does. From any thread.
  [[nodiscard]] std::string problem() const { return *problem_.load(); }

  // The newest committed metadata.
  [[nodiscard]] runtime::task<metadata::MetadataImagePtr> image();
  // Returns once the image contains the record at `offset`. False: not within the time of a registration.
  [[nodiscard]] runtime::task<bool> reached(Offset offset);
  // From now on every shard gets each new image; the current one first.
  [[nodiscard]] runtime::task<void> publish_to_shards();
  // One voter of several takes no part in elections any more, and a leader hands over. To be called before the
  // controller's listener closes: the others could not follow this node.
  [[nodiscard]] runtime::task<void> hand_over();
  [[nodiscard]] runtime::task<void> stop();

 private:
  using Done = result<void, std::string>;
  [[nodiscard]] storage::LogOptions log_options() const;
  [[nodiscard]] quorum::Feed::Steps steps() const;
  [[nodiscard]] runtime::task<Done> read_here(std::string cluster_id);
  [[nodiscard]] runtime::task<Done> set_damaged_log_aside(std::string cluster_id, std::string damage);
  [[nodiscard]] runtime::task<bool> have_others_a_leader(std::string cluster_id);
  void set_problem(std::string text) { problem_.store(std::make_shared<const std::string>(std::move(text))); }
  void look_for_problem();
  [[nodiscard]] runtime::task<Done> open_controller(const std::string& cluster_id);
  [[nodiscard]] Done check_only_log() const;
  void open_replica(const std::string& cluster_id);
  [[nodiscard]] runtime::task<Done> begin_here();
  [[nodiscard]] runtime::task<Done> take_over_if_asked();
  [[nodiscard]] runtime::task<Done> catch_up();
  [[nodiscard]] runtime::task<void> stop_here();
  [[nodiscard]] int64_t registration_deadline_us() const;
  [[nodiscard]] runtime::task<bool> wait_in_steps(std::function<runtime::task<bool>(int64_t)> wait,
                                                  int64_t deadline_us);
  [[nodiscard]] std::optional<raft::Server> leader() const;

  runtime::Environment& environment_;
  const metadata::LoadedConfig& config_;
  replicas::Replicas& replicas_;
  quorum::ControllerChannel& channel_;
  client::SecurityPtr to_controllers_;
  std::function<void(const std::string&)> end_node_;
  std::atomic<std::shared_ptr<const std::string>> problem_{std::make_shared<const std::string>()};

  // All on the quorum's shard.
  std::unique_ptr<quorum::MetadataState> state_;
  std::unique_ptr<raft::Quorum> quorum_;  // this and the next two: of a controller
  std::unique_ptr<quorum::ActiveController> controller_;
  std::unique_ptr<quorum::Voter> voter_;
  std::unique_ptr<quorum::MetadataReplica> replica_;  // this and the next: of a node that is not the only voter
  std::unique_ptr<quorum::RemoteController> remote_;
  std::unique_ptr<runtime::PeriodicWork> work_;
  std::optional<int64_t> problem_since_ms_;
};

}  // namespace moldau::server
