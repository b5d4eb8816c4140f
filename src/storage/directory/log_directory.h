// LogDirectory: one entry of log.dirs, with its lock, its partition directories and its checkpoints.
//
// Opened once at startup and used on a single shard. The directory's logs may live on other shards and share only its
// DirectoryHealth. LogDirectory does not own the logs: their owner collects their offsets and writes the checkpoints
// periodically and at shutdown. The checkpoints use Kafka's formats. meta.properties is not read here.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "runtime/environment.h"
#include "storage/checkpoints.h"
#include "storage/log/log_types.h"
#include "storage/partition_directory.h"
#include "storage/run_file.h"
#include "storage/seal.h"

namespace moldau::storage {

struct DiscoveredPartition {
  std::string name;  // directory name
  PartitionDirectory partition;
};

class LogDirectory {
 public:
  // Creates the directory if missing, locks it (`.lock`), lists it, and reads the checkpoints and the clean shutdown
  // marker. Writes nothing except the lock file. Fails with kafka_storage_error if another process holds the lock or
  // the disk fails.
  static runtime::task<log_result<std::unique_ptr<LogDirectory>>> open(runtime::Environment& environment,
                                                                       std::string path);
  static runtime::task<log_result<std::unique_ptr<LogDirectory>>> open(runtime::Environment& environment,
                                                                       DirectoryHealthPtr health);
  // An offline placeholder for a directory that could not be opened.
  static std::unique_ptr<LogDirectory> offline(runtime::Environment& environment, DirectoryHealthPtr health,
                                               const std::string& reason);

  [[nodiscard]] const std::string& path() const { return health_->path(); }
  [[nodiscard]] const DirectoryHealthPtr& health() const { return health_; }
  [[nodiscard]] bool is_offline() const { return health_->is_offline(); }
  [[nodiscard]] bool had_clean_shutdown() const { return had_clean_shutdown_; }
  // The broker epoch in the clean shutdown marker (KIP-966); null if the marker is missing or has no epoch.
  [[nodiscard]] std::optional<int64_t> previous_broker_epoch() const { return previous_broker_epoch_; }
  // How the last run ended: "clean", "killed" (a process crash without a reboot), "failed_flush" or "unknown".
  [[nodiscard]] std::string_view last_shutdown() const;
  // Whether the last run crashed without a reboot, so that the page cache survived and no data was lost. See
  // begin_run() for `previous_epoch`.
  [[nodiscard]] bool crashed_without_reboot(int64_t previous_epoch) const;
  // Whether the last run shut down cleanly and recorded each log's end offset in the seal (integrity checkpoint; see
  // seal.h). Valid after begin_run().
  [[nodiscard]] bool was_sealed() const { return seal_state_ == SealState::current && had_clean_shutdown_; }
  // Whether a flush failed in the last run, which then shut down uncleanly.
  [[nodiscard]] bool had_failed_flush() const { return last_run_.had_failed_flush; }
  // Removes a run file (run_file.h) from an earlier boot. Otherwise an early flush failure in this run would be
  // recorded under the old boot id, and the next startup would ignore the failure.
  runtime::task<log_result<>> remove_stale_run_file();
  // Opens the run file, so that a directory failure can be recorded immediately. Called by begin_run().
  runtime::task<void> prepare_run_file();
  // Call before opening any log. Removes the clean shutdown marker. `previous_epoch` is this broker's epoch in the
  // cluster metadata before startup (-1 if none), which identifies the directory's last writer. `current_epoch` is the
  // broker epoch of this run. `trust_manifests` means that no other program has written to this directory, so a missing
  // or stale seal is treated as corrupt.
  runtime::task<log_result<>> begin_run(int64_t previous_epoch, int64_t current_epoch, bool trust_manifests = false);
  // Call once all logs are opened and recovered. Writes the run file, from which the next startup determines how this
  // run ended.
  runtime::task<log_result<>> mark_running();

  // The partition directories found at startup, except __cluster_metadata, sorted by name.
  [[nodiscard]] const std::vector<DiscoveredPartition>& discovered_partitions() const { return discovered_partitions_; }
  [[nodiscard]] bool is_empty() const { return was_empty_; }

  // Sets the options that depend on this log directory: the partition's path, the directory health, how the last run
  // ended, and the partition's checkpointed offsets. `options` must already identify the partition.
  void fill_log_options(LogOptions& options) const;
  // The partition's cleaner checkpoint, where compaction resumes; null if there is no entry.
  [[nodiscard]] std::optional<Offset> cleaner_offset(const std::string& topic, int32_t partition) const;

  // A partition's checkpointed offsets at startup; null where there is no entry.
  struct CheckpointedOffsets {
    std::optional<Offset> recovery_point;
    std::optional<Offset> log_start;
    std::optional<Offset> high_watermark;
  };
  [[nodiscard]] CheckpointedOffsets checkpointed_offsets(const std::string& topic, int32_t partition) const;

  // The checkpoints as read at startup, sorted by topic and partition.
  [[nodiscard]] std::vector<PartitionOffset> recovery_points() const { return to_entries(recovery_points_); }
  [[nodiscard]] std::vector<PartitionOffset> log_starts() const { return to_entries(log_starts_); }
  [[nodiscard]] std::vector<PartitionOffset> high_watermarks() const { return to_entries(high_watermarks_); }
  [[nodiscard]] std::vector<PartitionOffset> cleaner_offsets() const { return to_entries(cleaner_offsets_); }

  // The seal as read at startup. After begin_run(), a stale seal retains only the entries with unrepaired corruption.
  [[nodiscard]] const DirectorySeal& seal() const { return seal_; }
  runtime::task<log_result<>> write_seal(const DirectorySeal& seal);
  // Like write_seal(to), where `from` was written last. Appends the entries that differ, and replaces the file once it
  // has doubled, so the bytes written follow the number of busy logs.
  runtime::task<log_result<>> update_seal(const DirectorySeal& from, const DirectorySeal& to);

  // Each of these functions atomically replaces a checkpoint file. `offsets` covers all partitions in this directory;
  // log start offsets are listed only if above the first segment's base offset.
  runtime::task<log_result<>> write_recovery_points(std::vector<PartitionOffset> offsets);
  runtime::task<log_result<>> write_log_starts(std::vector<PartitionOffset> offsets);
  runtime::task<log_result<>> write_high_watermarks(std::vector<PartitionOffset> offsets);
  runtime::task<log_result<>> write_cleaner_offsets(std::vector<PartitionOffset> offsets);
  // The final step of a clean shutdown, after all logs are flushed and closed and the checkpoints are written.
  runtime::task<log_result<>> mark_clean_shutdown(int64_t broker_epoch);

  // Like mark_clean_shutdown(), for a run that opened no log. Does nothing unless the previous shutdown was clean.
  runtime::task<log_result<>> renew_clean_shutdown(int64_t broker_epoch);

  // Flushes the whole file system.
  runtime::task<log_result<>> sync_all();
  // Only for a process that exits next.
  void unlock() { lock_.reset(); }

  // The name to pass to LogMove::rename_directory when the topic was deleted or this node no longer hosts the
  // partition.
  [[nodiscard]] std::string deletion_name(const std::string& topic, int32_t partition,
                                          PartitionDirectoryKind kind) const;
  // Recursively removes a subdirectory.
  runtime::task<log_result<>> remove(std::string name);

  // Measures the space available for client records: the free space minus a reserve of 1% of the disk, capped at 64
  // MiB. Also sets aside a ballast while there is room, and releases it when even the reserve is gone.
  runtime::task<void> update_free_space();

 private:
  using Offsets = std::map<std::pair<std::string, int32_t>, Offset>;

  LogDirectory(runtime::Environment& environment, DirectoryHealthPtr health);
  runtime::task<log_result<>> load();
  runtime::task<log_result<>> read_clean_shutdown_marker();
  runtime::task<log_result<>> read_seal();
  runtime::task<log_result<>> renew_seal(int64_t previous_epoch);
  runtime::task<log_result<bool>> append_to_seal(ByteView addition);
  runtime::task<void> adjust_ballast(runtime::DiskSpace space);
  runtime::task<log_result<Offsets>> read_checkpoint(std::string_view file);
  runtime::task<log_result<>> replace_file(std::string_view file, Bytes contents);
  [[nodiscard]] static std::vector<PartitionOffset> to_entries(const Offsets& offsets);
  [[nodiscard]] static Offset offset_or_zero(const Offsets& offsets, const std::string& topic, int32_t partition);

  runtime::Environment& environment_;
  DirectoryHealthPtr health_;
  std::unique_ptr<runtime::FileLock> lock_;
  runtime::FilePtr lock_file_;       // kept open, because closing any descriptor of the file would release the lock
  std::optional<bool> has_ballast_;  // null: as the last run left it
  std::vector<DiscoveredPartition> discovered_partitions_;
  bool was_empty_ = false;
  bool had_clean_shutdown_ = false;
  LastRun last_run_;
  bool crashed_without_reboot_ = false;
  int64_t broker_epoch_ = -1;
  std::optional<int64_t> previous_broker_epoch_;
  enum class SealState : uint8_t { none, corrupt, current };
  SealState seal_state_ = SealState::none;
  DirectorySeal seal_;
  struct SealOnDisk {
    uint64_t size_bytes = 0;
    uint64_t max_size_bytes = 0;
    uint32_t crc = 0;
  };
  std::optional<SealOnDisk> seal_on_disk_;  // null unless this run's last write of it succeeded
  bool has_clean_shutdown_marker_ = false;
  Offsets recovery_points_;
  Offsets log_starts_;
  Offsets high_watermarks_;
  Offsets cleaner_offsets_;
};

}  // namespace moldau::storage
