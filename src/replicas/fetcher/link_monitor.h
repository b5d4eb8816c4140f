// LinkMonitor: detects brokers that this broker's replica fetchers cannot reach, and reports them in broker heartbeats.
// The controller then fences one end of each broken link (controller/isolated_brokers.cc).
//
// Owned by the node and used on shard 0. Polls the fetchers on all shards in the background, because a heartbeat must
// not wait for other shards.
#pragma once

#include <atomic>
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
  runtime::task<void> stop() override { return work_.stop(); }

  // A message for the operator, or empty if all links are healthy. Thread-safe.
  [[nodiscard]] std::vector<std::string> problems(const metadata::MetadataImage*) const override {
    const auto problem = problem_.load();
    return std::vector(problem->empty() ? 0 : 1, *problem);
  }

 private:
  runtime::task<void> check();
  void set_problem(std::string message);

  Replicas& replicas_;
  ReplicaFetchers& fetchers_;
  Lifecycle& lifecycle_;
  std::atomic<std::shared_ptr<const std::string>> problem_{std::make_shared<std::string>()};
  runtime::PeriodicWork work_;
};

}  // namespace moldau::replicas
