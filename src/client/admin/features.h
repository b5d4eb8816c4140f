// Cluster features (KIP-584): their supported and finalized levels. Call on the shard that owns the Cluster.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "protocol/version_range.h"

namespace moldau::client {

struct FeatureState {
  int16_t level = 0;                 // finalized level; 0 means disabled
  protocol::VersionRange supported;  // as reported by the queried node
};

task<client_result<std::map<std::string, FeatureState>>> describe_features(Cluster& cluster);

struct FeatureUpdate {
  std::string name;
  int16_t level = 0;
  bool is_downgrade = false;
};
// Applies all changes or none.
task<client_result<>> update_features(Cluster& cluster, const std::vector<FeatureUpdate>& changes, bool is_dry_run);

}  // namespace moldau::client
