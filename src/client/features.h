// The features of a cluster (KIP-584): which levels its nodes support, and which one is in force. The calling shard's
// cluster.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "protocol/version_range.h"

namespace moldau::client {

struct FeatureState {
  int16_t level = 0;                 // in force; 0: the feature is off
  protocol::VersionRange supported;  // by the node that was asked
};

task<client_result<std::map<std::string, FeatureState>>> features(Cluster& cluster);

struct FeatureChange {
  std::string name;
  int16_t level = 0;
  bool lowers = false;
};
// All of them or none.
task<client_result<>> change_features(Cluster& cluster, const std::vector<FeatureChange>& changes, bool is_dry_run);

}  // namespace moldau::client
