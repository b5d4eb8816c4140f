// MetricsSource: the interface through which the HTTP server gets a node's metrics and readiness. collect() runs on
// a thread of its own. It may read the shards' registries directly, which are thread-safe; it must ask the shards for
// everything else, and limit how long it waits. The other functions run meanwhile on the server's thread, and never
// wait.
#pragma once

#include <string>
#include <vector>

#include "base/metrics.h"

namespace moldau::admin {

// Whether partitions have series of their own, or only their topics. `suitable` leaves it to the source.
enum class Detail : uint8_t { suitable, partitions, topics };

class MetricsSource {
 public:
  virtual ~MetricsSource() = default;

  // Returns all metrics of the node. Each family appears once.
  [[nodiscard]] virtual std::vector<MetricFamily> collect(Detail detail) = 0;

  // Whether the node serves clients, and if not, why ("loading partition 12 of 40").
  struct Readiness {
    bool is_ready = false;
    std::string reason;
  };
  [[nodiscard]] virtual Readiness readiness() = 0;

  // What an operator should mend although the node runs, a sentence each.
  [[nodiscard]] virtual std::vector<std::string> problems() { return {}; }
  // Why the node should be restarted, a sentence each.
  [[nodiscard]] virtual std::vector<std::string> failures() { return {}; }
};

}  // namespace moldau::admin
