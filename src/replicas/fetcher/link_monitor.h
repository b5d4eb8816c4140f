// LinkMonitor: detects brokers that this broker cannot reach, and reports them in broker heartbeats. The controller
// then fences one end of each broken link (controller/isolated_brokers.cc).
//
// A replica fetcher keeps trying its link by itself. Coordinators and the other users of PeerConnections do not, so
// after one of them has failed to connect, the monitor probes that link.
//
// Owned by the node and used on shard 0. Polls all shards in the background, because a heartbeat must not wait for
// them.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <string>

#include "replicas/component.h"
#include "replicas/fetcher/replica_fetchers.h"
#include "replicas/lifecycle.h"
#include "replicas/replicas.h"
#include "runtime/periodic_work.h"

namespace moldau::replicas {

class LinkMonitor final : public Component {
 public:
  LinkMonitor(Replicas& replicas, ReplicaFetchers& fetchers, Lifecycle& lifecycle)
      : replicas_(replicas), fetchers_(fetchers), lifecycle_(lifecycle) {}

  runtime::task<void> start() override;
  runtime::task<void> stop() override;

  // A message for the operator, or empty if all links are healthy. Thread-safe.
  [[nodiscard]] std::vector<std::string> problems(const metadata::MetadataImage*) const override {
    const auto problem = problem_.load();
    return std::vector(problem->empty() ? 0 : 1, *problem);
  }

 private:
  runtime::task<void> check();
  runtime::task<void> start_probes();
  runtime::task<void> probe(int32_t broker);
  void set_problem(std::string message);

  Replicas& replicas_;
  ReplicaFetchers& fetchers_;
  Lifecycle& lifecycle_;
  std::atomic<std::shared_ptr<const std::string>> problem_{std::make_shared<std::string>()};
  std::map<int32_t, int64_t> probed_since_ms_;  // by broker, on the shard's clock
  runtime::Scope probes_;
  runtime::PeriodicWork work_;
};

}  // namespace moldau::replicas
