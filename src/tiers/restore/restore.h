// Restores a lost cluster from its store, onto the empty directories of one node. See docs/internals/backup.md.
//
// Runs on the calling shard while no node does. After a failure or a crash, no node starts on the directories, and the
// restore can be run again.
#pragma once

#include <functional>

#include "client/connection.h"
#include "metadata/config/load_node_config.h"
#include "metadata/metadata_record.h"
#include "objects/object_store.h"
#include "tiers/restore/report.h"

namespace moldau::tiers {

struct RestoreProgress {
  size_t partitions = 0;
  size_t total_partitions = 0;
  uint64_t bytes = 0;  // of tails
  uint64_t total_bytes = 0;
};

struct RestoreOptions {
  bool is_dry_run = false;               // reads and checks as much as a restore does, but writes nothing anywhere
  bool is_read_only = false;             // neither the restore nor the restored cluster writes to the store
  bool is_forced = false;                // takes the store over even if its cluster may be running
  int64_t quiet_ms = 10'000;             // for how long the store must not change
  client::ConnectionOptions connection;  // to the former brokers
  metadata::MetadataRecords users;       // SCRAM credentials to add
  std::function<void(std::string_view)> on_stage = [](std::string_view) {};
  std::function<void(const RestoreProgress&)> on_progress = [](const RestoreProgress&) {};
};

// Succeeds even if objects are damaged or missing; the report lists them. An error says what to do.
runtime::task<result<RestoreReport, std::string>> restore_cluster(runtime::Environment& environment,
                                                                  objects::StorePtr store,
                                                                  const metadata::LoadedConfig& config,
                                                                  RestoreOptions options);

}  // namespace moldau::tiers
