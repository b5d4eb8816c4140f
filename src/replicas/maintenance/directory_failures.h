// DirectoryFailures: handles log directory failures at runtime. It fails the requests waiting on the directory's
// partitions, aborts the replica moves that involve the directory, and reports the failure to the controller, which
// elects new leaders (KIP-858).
//
// As in Kafka, the node shuts down if the failed directory holds the metadata log or was the last one online, or if the
// report does not reach the controller within log.dir.failure.timeout.ms.
//
// Owned by the node and used only on shard 0.
#pragma once

#include <functional>

#include "replicas/component.h"
#include "replicas/lifecycle.h"
#include "replicas/replicas.h"

namespace moldau::replicas {

class DirectoryAssignments;
class ReplicaMover;
struct LogDir;

class DirectoryFailures final : public Component {
 public:
  // `shut_down_node` is called with a human-readable reason if the node cannot continue.
  DirectoryFailures(Replicas& replicas, ReplicaMover& mover, DirectoryAssignments& assignments, Lifecycle& lifecycle,
                    std::function<void(const std::string&)> shut_down_node)
      : replicas_(replicas),
        mover_(mover),
        assignments_(assignments),
        lifecycle_(lifecycle),
        shut_down_node_(std::move(shut_down_node)) {}

  // Subscribes to failures. Call it before any log is opened.
  void subscribe();
  // Handles directories that have already failed, and from now on each new failure. Call it once the logs are open.
  runtime::task<void> start() override;
  runtime::task<void> stop() override;

 private:
  void on_failure(LogDir& directory);
  runtime::task<void> handle_failure(LogDir& directory);
  runtime::task<void> notify_partitions(ReplicaShard& shard, const LogDir& directory);
  runtime::task<bool> notify_controller();

  Replicas& replicas_;
  ReplicaMover& mover_;
  DirectoryAssignments& assignments_;
  Lifecycle& lifecycle_;
  std::function<void(const std::string&)> shut_down_node_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  bool is_started_ = false;
  runtime::Scope background_;
};

}  // namespace moldau::replicas
