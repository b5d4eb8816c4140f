// ClusterPlan: the metadata of a restored cluster, derived from a snapshot and from the keys in the store. Pure.
#pragma once

#include "metadata/config/load_node_config.h"
#include "protocol/topic_name.h"
#include "runtime/network.h"
#include "storage/log_config.h"
#include "tiers/bucket/inventory.h"
#include "tiers/restore/report.h"

namespace moldau::tiers {

// Leader epochs jump by at least this much in a restore.
inline constexpr int32_t restore_epoch_margin = 1000;

struct PlannedPartition {
  LeaderEpoch leader_epoch{0};  // first the highest one known, then that of the restored log
  Uuid directory;
};

struct PlannedTopic {
  std::string name;
  Uuid id;
  metadata::ConfigMap configs;
  std::vector<PlannedPartition> partitions;
};

struct ClusterPlan {
  std::map<std::string, PlannedTopic, std::less<>> topics;
  metadata::MetadataRecords features;
  metadata::MetadataRecords settings;  // the configs of all but topics, then quotas and ACLs
  metadata::ConfigMap broker_config;   // the effective config of the restored node
  int64_t next_producer_id = 0;        // first the highest one known
  std::vector<runtime::Address> former_brokers;

  [[nodiscard]] storage::LogConfig log_config(const PlannedTopic& topic) const;
  [[nodiscard]] PlannedTopic& metadata_topic() { return topics.find(protocol::remote_log_metadata_topic)->second; }
};

struct ClusterPlanInput {
  const metadata::MetadataRecords& snapshot;  // empty if there is none
  const Inventory& inventory;
  const metadata::LoadedConfig& config;
  Uuid metadata_topic_id;  // for the new __remote_log_metadata
  bool is_read_only = false;
};

[[nodiscard]] result<ClusterPlan, std::string> plan_cluster(const ClusterPlanInput& input, RestoreReport& report);

// Makes a topic tiered that the snapshot does not know to be, without letting any record expire.
void make_tiered(PlannedTopic& topic);

// The metadata snapshot that the new cluster starts from. Every partition has `node_id` as its only replica.
[[nodiscard]] metadata::MetadataRecords snapshot_records(const ClusterPlan& plan, int32_t node_id);

}  // namespace moldau::tiers
