// ClusterPlan: the metadata of a restored cluster. Every node of a restore derives the same one. Pure.
#pragma once

#include <set>

#include "metadata/config/load_node_config.h"
#include "protocol/topic_name.h"
#include "runtime/network.h"
#include "storage/log_config.h"
#include "tiers/restore/source.h"

namespace moldau::tiers {

struct PlannedTopic {
  std::string name;
  Uuid id;
  metadata::ConfigMap configs;
  std::vector<std::vector<int32_t>> replicas;  // by partition
};

struct ClusterPlan {
  std::map<std::string, PlannedTopic, std::less<>> topics;
  metadata::MetadataRecords features;
  metadata::MetadataRecords settings;  // the configs of all but topics, then quotas, ACLs and users
  metadata::ConfigMap broker_config;   // the effective config of the restored node
  std::set<int32_t> brokers;
  std::vector<runtime::Address> former_brokers;

  [[nodiscard]] storage::LogConfig log_config(const PlannedTopic& topic) const;
  [[nodiscard]] bool is_backed_up(const PlannedTopic& topic) const;
  [[nodiscard]] PlannedTopic& metadata_topic() { return topics.find(protocol::remote_log_metadata_topic)->second; }
};

struct ClusterPlanInput {
  const metadata::MetadataRecords& snapshot;  // empty without a restore point
  const Inventory& inventory;
  const metadata::LoadedConfig& config;
  const metadata::MetadataRecords& users;  // SCRAM credentials to add
  std::set<int32_t> brokers;               // empty: those of the lost cluster, unless this node stands alone
  bool is_read_only = false;
};

// The id of __remote_log_metadata is left to the caller.
[[nodiscard]] result<ClusterPlan, std::string> plan_cluster(const ClusterPlanInput& input, RestoreReport& report);

// What a new cluster's counters start from: above any that an earlier one can have used.
struct Counters {
  LeaderEpoch leader_epoch{0};
  int64_t next_producer_id = 0;
  Offset metadata_offset{0};

  // The brokers are registered with this epoch, and their directories say that they stopped cleanly in it.
  [[nodiscard]] int64_t broker_epoch() const { return metadata_offset.value() - 1; }
};

// The metadata snapshot that the new cluster starts from.
[[nodiscard]] metadata::MetadataRecords snapshot_records(const ClusterPlan& plan, const Counters& counters);

}  // namespace moldau::tiers
