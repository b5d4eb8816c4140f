// BrokenLinks: tracks pairs of brokers that cannot reach each other (a partial network partition), as reported in their
// heartbeats. Kept in memory only, so a new active controller starts with no reports.
//
// Owned by the controller. Times are monotonic milliseconds. The fencing policy is in isolated_brokers.cc.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <vector>

#include "metadata/image.h"

namespace moldau::controller {

class BrokenLinks {
 public:
  // Every running broker sends a heartbeat within `report_interval_ms`.
  explicit BrokenLinks(int64_t report_interval_ms) : report_interval_ms_(report_interval_ms) {}

  // Records the peers that `broker` reported as unreachable, replacing its previous report.
  void report(const metadata::MetadataImage& image, int32_t broker, std::span<const int32_t> unreachable,
              int64_t now_ms);

  // Returns the active brokers that `broker` cannot reach, or that cannot reach `broker`. A broker without a recent
  // heartbeat is treated as having no broken links: it is probably down, and will be fenced when its session expires.
  [[nodiscard]] std::vector<int32_t> unreachable_peers(const metadata::MetadataImage& image, int32_t broker,
                                                       int64_t now_ms) const;
  // Returns the active brokers with the most broken links. The result is empty until this set of brokers has been
  // stable long enough for every broker to report, because a single report does not show which end of the link is at
  // fault. Call several times per report interval.
  [[nodiscard]] std::vector<int32_t> worst_connected(const metadata::MetadataImage& image, int64_t now_ms);

 private:
  struct Report {
    int64_t time_ms = 0;
    std::set<int32_t> unreachable;
  };

  int64_t report_interval_ms_;
  std::map<int32_t, Report> reports_;
  std::vector<int32_t> worst_;
  int64_t worst_since_ms_ = 0;
};

}  // namespace moldau::controller
