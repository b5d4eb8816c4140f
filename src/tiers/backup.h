// Backup: copies to the store what `moldau restore` needs beside the remote segments. It decides when the tails of each
// partition that this broker leads are written. Owned by TieredStorage and used on shard 0. See
// docs/internals/backup.md.
#pragma once

#include "base/metrics.h"
#include "tiers/metadata_backup.h"

namespace moldau::tiers {

class Backup {
 public:
  Backup(Context& context, MetadataTopic& metadata, Ownership& ownership)
      : context_(context), services_{context, metadata, ownership} {}

  // Runs until the node stops. Returns at once if backups are off.
  [[nodiscard]] runtime::task<void> run();
  // Has no sample if backups are off.
  [[nodiscard]] MetricFamily lag_metric() const;

 private:
  // A round is needed only if some of this changes.
  struct LedLog {
    std::string topic;
    LeaderEpoch leader_epoch;
    Offset log_start;
    Offset high_watermark;
    uint64_t compacted_bytes = 0;
    uint64_t remote_version = 0;
    friend bool operator==(const LedLog&, const LedLog&) = default;
  };
  struct Entry {
    std::optional<TailWriter> writer;
    std::string subject;  // for problems
    LeaderEpoch leader_epoch;
    std::optional<LedLog> stored;  // as of the last round, if that succeeded
    int64_t round = 0;             // the number of the interval in which the last round started
    int64_t complete_us = 0;       // the store has everything that was committed before
    int64_t retry_us = 0;
    int failures = 0;
    bool is_running = false;
  };

  static std::map<PartitionId, LedLog> led_logs(const replicas::ReplicaShard& shard);
  [[nodiscard]] bool is_on() const { return context_.config.backup_interval_ms > 0 && !context_.config.is_read_only; }
  [[nodiscard]] int64_t records_delay_ms() const;
  runtime::task<void> tick();
  runtime::task<void> run_round(Entry& entry, LedLog log);

  Context& context_;
  BackupServices services_;
  MetadataBackup metadata_backup_{services_};
  std::map<PartitionId, Entry> entries_;
  runtime::Scope tasks_;
};

}  // namespace moldau::tiers
