// NodeBalancer: balances the cluster continuously, while moldau.balancer.enable is set and this node is the active
// controller. It acts as an admin client of the brokers, because only they know the sizes of their logs and disks.
//
// Owned by the node and used on shard 0; planning runs on a worker thread. See docs/internals/balancer.md.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/metrics.h"
#include "quorum/controller_channel.h"
#include "replicas/component.h"
#include "replicas/replicas.h"
#include "runtime/guarded.h"
#include "server/network/node_security.h"

namespace moldau::server {

class NodeBalancer final : public replicas::Component {
 public:
  NodeBalancer(replicas::Replicas& replicas, quorum::ControllerChannel& controller, const NodeSecurity& security);
  ~NodeBalancer() override;

  // A dedicated controller calls this too.
  runtime::task<void> start() override;
  // Moves in progress continue, and the next active controller takes them over.
  void request_stop();
  runtime::task<void> stop() override { return loop_.join(); }
  runtime::task<void> broker_settings_changed(const metadata::MetadataImage& image) override;

  // What has been blocking the balancer for some time, with advice; empty if nothing. Thread-safe.
  [[nodiscard]] std::vector<std::string> problems(const metadata::MetadataImage*) const override;
  runtime::task<std::vector<MetricFamily>> collect_metrics() override;

 private:
  struct Session;

  [[nodiscard]] bool has_work() const;
  void wake();
  runtime::task<void> run();
  // Returns the time until the next poll.
  [[nodiscard]] runtime::task<int64_t> poll(LeaderEpoch epoch);
  [[nodiscard]] runtime::task<void> close_session();
  void report(std::string blocker);

  replicas::Replicas& replicas_;
  quorum::ControllerChannel& controller_;
  const NodeSecurity& security_;
  std::unique_ptr<Session> session_;  // exists while this node is the one that balances
  runtime::Scope loop_;
  runtime::Signal woken_;
  bool is_started_ = false;
  bool is_enabled_ = false;
  bool has_throttle_ =
      false;  // set by this controller or a predecessor; must be removed even if the balancer is disabled
  bool is_looping_ = false;
  std::string blocker_;
  int64_t blocked_since_ms_ = 0;
  mutable runtime::Guarded<std::string> problem_;
};

}  // namespace moldau::server
