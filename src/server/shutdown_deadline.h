// ShutdownDeadline: limits the total time that a stopping node waits for other nodes, so that it can close its logs
// before a container runtime kills it (Docker does after 10 s). Contact with an active controller postpones the
// deadline until controlled shutdown has ended. At the deadline, all requests to other nodes fail.
//
// Owned by the node; runs on shard 0. It does not limit local work, such as flushing logs.
#pragma once

#include "replicas/lifecycle.h"
#include "server/network/node_environment.h"

namespace moldau::server {

class ShutdownDeadline {
 public:
  ShutdownDeadline(NodeEnvironment& environment, const replicas::Replicas& replicas,
                   const replicas::Lifecycle& lifecycle, quorum::ControllerChannel& controller)
      : environment_(environment), replicas_(replicas), lifecycle_(lifecycle), controller_(controller) {}

  // Call when a shutdown is requested. Idempotent.
  void start();
  void on_controlled_shutdown_started() { awaits_commit_ = true; }
  // Leaves just enough time to hand over the leadership of the metadata quorum.
  void on_controlled_shutdown_ended();
  [[nodiscard]] runtime::task<void> stop();

 private:
  runtime::task<void> run();

  NodeEnvironment& environment_;
  const replicas::Replicas& replicas_;
  const replicas::Lifecycle& lifecycle_;
  quorum::ControllerChannel& controller_;
  int64_t latest_deadline_us_ = INT64_MAX;
  bool is_started_ = false;
  bool awaits_commit_ = false;
  runtime::Signal changed_;
  runtime::Scope background_;
};

}  // namespace moldau::server
