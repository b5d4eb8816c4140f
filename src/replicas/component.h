// Component: a part of a node that has background work, metrics or a say in the health check. It is also told of
// changes to partitions. server::Components owns all of them, and calls these functions on shard 0 unless noted
// otherwise.
#pragma once

#include <string>
#include <vector>

#include "base/metrics.h"
#include "replicas/subscriber.h"

namespace moldau::replicas {

class Component : public Subscriber {
 public:
  // Called once the broker is unfenced, and so never on a dedicated controller.
  [[nodiscard]] virtual runtime::task<void> start() { return runtime::ready(); }
  // Called even if start() was not.
  [[nodiscard]] virtual runtime::task<void> stop() { return runtime::ready(); }
  // For a scrape, while the node is ready.
  [[nodiscard]] virtual runtime::task<std::vector<MetricFamily>> collect_metrics() {
    return runtime::ready(std::vector<MetricFamily>());
  }
  // What an operator should fix, one message each. Called on any thread; `image` is null early in the startup.
  [[nodiscard]] virtual std::vector<std::string> problems(const metadata::MetadataImage* /*image*/) const { return {}; }
};

}  // namespace moldau::replicas
