// Restores a lost cluster from its store, onto the empty directories of one of its nodes. See docs/internals/backup.md.
//
// Runs on the calling shard while no node does. After a failure or a crash, no node starts on the directories, and the
// restore can be run again.
#pragma once

#include <functional>
#include <set>

#include "client/connection.h"
#include "metadata/config/load_node_config.h"
#include "metadata/metadata_record.h"
#include "objects/object_store.h"
#include "storage/error.h"
#include "tiers/restore/report.h"

namespace moldau::tiers {

struct RestoreProgress {
  size_t partitions = 0;
  size_t total_partitions = 0;
  uint64_t bytes = 0;
  uint64_t total_bytes = 0;
};

// What restores of a cluster and of a topic share.
struct CommonRestoreOptions {
  std::optional<int64_t> at_ms;  // the newest point that is not later; null: the newest of all
  bool is_dry_run = false;       // reads and checks as much as a restore does, but writes nothing anywhere
  bool accepts_losses = false;   // RestoreReport::losses
  std::function<void(std::string_view)> on_stage = [](std::string_view) {};
  std::function<void(const RestoreProgress&)> on_progress = [](const RestoreProgress&) {};
};

struct RestoreOptions {
  CommonRestoreOptions common;
  bool accepts_differences = false;      // RestoreReport::differences
  bool is_read_only = false;             // neither the restore nor the restored cluster writes to the store
  bool is_forced = false;                // takes the store over even if its cluster may be running
  bool is_optional = false;              // does nothing if the node has data, or can join the restored cluster empty
  int64_t quiet_ms = 10'000;             // for how long the store must not change
  std::set<int32_t> brokers;             // see ClusterPlanInput::brokers
  std::optional<int32_t> first_voter;    // of a dynamic quorum
  client::ConnectionOptions connection;  // to the former brokers
  metadata::MetadataRecords users;       // SCRAM credentials to add
};

// The report says whether it went ahead. An error says what to do, and has CORRUPT_MESSAGE if an object is damaged.
runtime::task<storage::log_result<RestoreReport>> restore_cluster(runtime::Environment& environment,
                                                                  objects::StorePtr store,
                                                                  const metadata::LoadedConfig& config,
                                                                  RestoreOptions options);

}  // namespace moldau::tiers
