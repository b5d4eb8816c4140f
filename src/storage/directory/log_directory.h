// LogDirectory: one entry of log.dirs, with its lock, its partition directories and its checkpoints.
//
// Opened once at startup and used on a single shard. The directory's logs may live on other shards and share only its
// DirectoryHealth. LogDirectory does not own the logs: their owner puts their offsets into the ledger, and has the
// files updated periodically and at shutdown. The checkpoints use Kafka's formats. meta.properties is not read here.
#pragma once

#include <array>
#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "runtime/environment.h"
#include "runtime/signal.h"
#include "storage/checkpoints.h"
#include "storage/directory/ledger.h"
#include "storage/directory/loss_report.h"
#include "storage/journal/journal.h"
#include "storage/journal/journal_replay.h"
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
  // Call before opening any log. Replays the journal and removes the clean shutdown marker. `previous_epoch` is this
  // broker's epoch in the cluster metadata before startup (-1 if none), which identifies the directory's last writer.
  // `current_epoch` is the broker epoch of this run. `trust_manifests` means that no other program has written to this
  // directory, so a missing or stale seal is treated as corrupt.
  runtime::task<log_result<>> begin_run(int64_t previous_epoch, int64_t current_epoch, bool trust_manifests = false,
                                        FindMovedLog find_moved = {});
  // Call once all logs are opened and recovered. Writes the run file, from which the next startup determines how this
  // run ended.
  runtime::task<log_result<>> mark_running();

  // The partition directories found at startup, except __cluster_metadata, sorted by name. Empty after end_loading().
  [[nodiscard]] const std::vector<DiscoveredPartition>& discovered_partitions() const { return discovered_partitions_; }
  [[nodiscard]] bool is_empty() const { return was_empty_; }

  // Sets the options that depend on this log directory: the partition's path, the directory health, how the last run
  // ended, and the partition's checkpointed offsets. `options` must already identify the partition. Thread-safe.
  void fill_log_options(LogOptions& options) const;
  // The seal as read at startup, until end_loading(). After begin_run(), a stale seal retains only the entries with
  // unrepaired corruption.
  [[nodiscard]] const DirectorySeal& seal() const { return startup_.load()->seal; }
  // A copy of its entry for a partition. Thread-safe, and valid later too if the log was not opened.
  [[nodiscard]] std::optional<SealEntry> startup_entry(const std::string& topic, int32_t partition) const;
  // Whether the seal is certain to list every log that the last run created, and to tell which of them slept. See
  // begin_run() for `previous_epoch`, which is not needed after that call.
  [[nodiscard]] bool is_seal_complete(std::optional<int64_t> previous_epoch = {}) const;
  // Frees what was read at startup about the logs, except for those that `may_still_open`.
  void end_loading(const std::function<bool(Ledger::Name)>& may_still_open);

  // For use between begin_run() and mark_clean_shutdown().
  [[nodiscard]] Journal& journal() { return journal_; }

  [[nodiscard]] LossReport& losses() { return losses_; }

  // Filled by begin_run(). Thread-safe.
  [[nodiscard]] Ledger& ledger() { return ledger_; }

  // A file with many entries is replaced at most once in a millisecond per entry, unless it is needed `now`.
  enum class Pace : uint8_t { periodic, now };
  // Writes the ledger's changes to the seal. Appends them, and replaces the file once it has doubled, so the bytes
  // written follow the number of busy logs. `is_final` means that the logs will no longer change.
  runtime::task<log_result<>> update_seal(int64_t broker_epoch, bool is_final = false);
  // Like update_seal(), but safe while other logs are still being loaded. Call it before a log's files are created or
  // opened again.
  runtime::task<log_result<>> announce_logs();
  // Replaces those of the checkpoint files whose offsets have changed in the ledger.
  runtime::task<log_result<>> update_checkpoints(std::span<const Checkpoint> checkpoints, Pace pace);

  // These replace a file atomically, without regard to the ledger.
  runtime::task<log_result<>> write_seal(const DirectorySeal& seal);
  runtime::task<log_result<>> write_checkpoint(Checkpoint checkpoint, std::vector<PartitionOffset> offsets);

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
  // Renames a subdirectory that no log has open. sync() makes that durable.
  runtime::task<log_result<>> rename(std::string from, std::string to);
  runtime::task<void> sync();
  // Recursively removes a subdirectory.
  runtime::task<log_result<>> remove(std::string name);

  // Measures the space available for client records: the free space minus a reserve of 1% of the disk, capped at 64
  // MiB. Also sets aside a ballast while there is room, and releases it when even the reserve is gone. Checks that the
  // journal still exists, and updates the loss report.
  runtime::task<void> update_free_space();
  // New logs leave 1% of the inodes, at most 10,000, to the logs that exist. Thread-safe.
  [[nodiscard]] bool has_inodes_for_new_log() const { return new_logs_left_ > 0; }
  [[nodiscard]] log_result<> reserve_inodes_for_new_log();

 private:
  using Offsets = std::vector<PartitionOffset>;  // sorted by topic and partition
  struct StartupFiles {
    DirectorySeal seal;
    std::array<Offsets, 4> checkpoints;

    [[nodiscard]] std::optional<Offset> find(Checkpoint checkpoint, Ledger::Name name) const;
  };

  LogDirectory(runtime::Environment& environment, DirectoryHealthPtr health);
  runtime::task<log_result<>> load();
  runtime::task<log_result<>> read_clean_shutdown_marker();
  runtime::task<log_result<>> read_seal();
  runtime::task<log_result<>> renew_seal(int64_t previous_epoch);
  runtime::task<log_result<>> replay(FindMovedLog find_moved);
  void load_ledger();
  [[nodiscard]] bool is_due(size_t file) const;
  runtime::task<log_result<>> write_seal_changes(bool is_final, bool may_prune);
  runtime::task<log_result<>> replace_seal(std::string file);
  runtime::task<log_result<bool>> append_to_seal(std::string_view payload);
  runtime::task<void> adjust_ballast(runtime::DiskSpace space);
  runtime::task<log_result<Offsets>> read_checkpoint(std::string_view file);
  runtime::task<log_result<>> replace_file(std::string_view file, Bytes contents);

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
  bool has_torn_seal_ = false;
  std::atomic<std::shared_ptr<StartupFiles>> startup_{std::make_shared<StartupFiles>()};
  struct SealOnDisk {
    uint64_t size_bytes = 0;
    uint64_t max_size_bytes = 0;
    uint32_t crc = 0;
    int64_t broker_epoch = -1;
  };
  std::optional<SealOnDisk> seal_on_disk_;  // null unless this run's last write of it succeeded
  bool has_clean_shutdown_marker_ = false;
  std::atomic<int64_t> new_logs_left_{INT64_MAX};
  Ledger ledger_;
  mutable Journal journal_;
  JournalReplay replay_;
  LossReport losses_{environment_, health_->path()};
  bool are_logs_loaded_ = false;          // update_seal() has been called
  std::array<int64_t, 5> replaced_ms_{};  // when each checkpoint, and then the seal, was last replaced
  runtime::Mutex seal_mutex_;
  runtime::Mutex checkpoint_mutex_;
};

}  // namespace moldau::storage
