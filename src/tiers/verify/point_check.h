// Checks that a store has a recent and complete restore point, and everything that its points need.
#pragma once

#include "tiers/verify/findings.h"

namespace moldau::tiers {

struct PointQuery {
  Uuid history;
  std::set<std::string> topics;  // empty: all
  std::optional<int64_t> at_ms;  // null: the newest point
  int64_t max_age_ms = -1;       // of the newest complete point; -1 if the cluster makes no backups
};

struct PointCheck {
  LoadedPoint point;                  // empty if there is none that can be read
  std::map<Uuid, std::string> names;  // of the point's topics that were asked for
  std::set<std::string> missing;      // the keys among the findings
  std::vector<Finding> findings;
};

// Fails only if the store does.
runtime::task<log_result<PointCheck>> check_point(runtime::Environment& environment, objects::ObjectStore& store,
                                                  const Inventory& inventory, const PointQuery& query);

struct ByteCheck {
  runtime::Environment& environment;
  objects::ObjectStore& store;
  const PointCheck& point;
  const std::vector<RemoteSegmentPtr>& segments;  // of the cluster
  const std::function<void(size_t objects, size_t total)>& on_progress;
};
// Downloads those segments and the point's records. Objects that have been deleted in the meantime pass.
runtime::task<log_result<>> check_all_bytes(const ByteCheck& check, std::vector<Finding>& findings);

}  // namespace moldau::tiers
