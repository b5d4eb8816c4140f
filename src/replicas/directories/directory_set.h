// DirectorySet: the node's log.dirs, plus metadata.log.dir if it is separate. It manages partition placement, directory
// locks and checkpoint files.
//
// The node opens the DirectorySet before any other component. Methods that take a ReplicaShard run on the partition's
// shard; all others run on shard 0. A failed directory goes offline (storage::DirectoryHealth) while the others keep
// serving. See directory_failures.h for failure handling, replica_mover.h for replica moves, and
// docs/internals/directories.md for the design.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "controller/local_node.h"
#include "quorum/raft/format.h"
#include "replicas/directories/disk_watchdog.h"
#include "replicas/directories/unless_hung.h"
#include "replicas/replicas.h"
#include "runtime/guarded.h"
#include "storage/directory/log_directory.h"
#include "storage/log/log.h"

namespace moldau::replicas {

struct SleepingLog;

// In order of preference for a new log. A directory is `fresh` if this startup has formatted it and it holds no log.
enum class DirectoryState : uint8_t { fresh, healthy, cordoned, full, hung, failed };
// The name in metrics, in which `fresh` is "new".
[[nodiscard]] std::string_view name_of(DirectoryState state);

// One entry of log.dirs.
struct LogDir {
  std::unique_ptr<storage::LogDirectory> files;
  Uuid id;                                  // nil if the directory could not be opened
  std::atomic<int64_t> partition_count{0};  // includes future logs; new logs go to the directory with the fewest
  std::atomic<bool> is_cordoned{
      false};  // gets no new partitions if another directory is available (cordoned_directories.h)
  bool is_newly_formatted = false;
  // The partition directories that were found at startup and have not been opened, by name. True if a partition in the
  // metadata refers to the directory.
  mutable runtime::Guarded<std::unordered_map<std::string, bool>> unopened;
  std::unordered_map<std::string, std::string> future_log_names;  // partition directory name -> future log's name
  std::vector<storage::DiscoveredPartition> pending_strays;  // renamed at this startup (stray_logs.h); shard 0 only

  // Partition directories that are being deleted, or whose creation was given up. Such work can outlast the metadata
  // change that began it if a disk hangs, and no log of that name may be opened here until it has ended.
  runtime::Guarded<std::multiset<std::string>> busy_names;

  [[nodiscard]] const std::string& path() const { return files->path(); }
  [[nodiscard]] bool is_offline() const { return files->is_offline(); }
  [[nodiscard]] DirectoryState state() const;  // thread-safe
  [[nodiscard]] bool is_unopened(const std::string& name) const {
    return unopened.with([&](const auto& names) { return names.contains(name); });
  }
  void mark_opened(const std::string& name) {
    unopened.with([&](auto& names) { names.erase(name); });
  }
  [[nodiscard]] bool is_busy(const std::string& name) {
    return busy_names.with([&](const auto& names) { return names.contains(name); });
  }
};

// An entry of LogDir::busy_names.
class BusyName {
 public:
  BusyName(LogDir& directory, const std::string& name)
      : directory_(directory), entry_(directory.busy_names.with([&](auto& names) { return names.insert(name); })) {}
  BusyName(const BusyName&) = delete;
  ~BusyName() {
    directory_.busy_names.with([this](auto& names) { names.erase(entry_); });
  }

 private:
  LogDir& directory_;
  std::multiset<std::string>::iterator entry_;
};

// Describes the log of a replica assigned to this node.
struct LogSpec {
  std::string topic;
  Uuid topic_id;
  int32_t partition = 0;
  Uuid directory;           // as assigned in the metadata; may be a reserved id
  bool is_new = false;      // the topic was just created, so no log can exist yet
  bool has_leader = false;  // another broker is the leader, so a lost log can be replicated again
  LeaderEpoch leader_epoch{INT32_MAX};
  storage::LogConfig config;
};

// A log that no partition uses any more.
struct RemovedLog {
  LogDir* directory = nullptr;
  std::string topic;
  int32_t partition = 0;
  std::shared_ptr<storage::Log> log;  // null if it sleeps
};

[[nodiscard]] storage::SealEntry seal_entry_of(const storage::Log& log, Offset cleaner_offset);

// How new directories are formatted. By default, the node forms a single-node cluster.
struct StorageFormat {
  std::optional<std::string> cluster_id;  // if null, taken from the formatted directories, or newly created
  std::string new_cluster_id;             // random if empty
  metadata::MetadataRecords bootstrap = controller::bootstrap_records();  // initial metadata log records
  std::optional<std::vector<raft::Voter>> voters;  // initial voters (KIP-853); if null, only this node
  int16_t kraft_version = 1;                       // 0 means a static quorum (controller.quorum.voters)
};

class DirectorySet {
 public:
  // Locks every directory, creating it if it is missing, and checks that it belongs to this node. Writes nothing else.
  // A directory that cannot be read or written is marked offline, unless it is the metadata directory or the last
  // usable one. On failure, rolls back all changes and returns an actionable error message. Without a started
  // watchdog, this waits for a hung disk.
  [[nodiscard]] static runtime::task<result<std::unique_ptr<DirectorySet>, std::string>> open(
      runtime::Environment& environment, const metadata::NodeConfig& config, StorageFormat format = {},
      std::shared_ptr<DiskWatchdog> disks = nullptr);
  ~DirectorySet();

  // Whether format() will format the metadata directory. If false, that directory holds existing cluster metadata,
  // which may still fail startup validation.
  [[nodiscard]] bool is_metadata_new() const { return is_metadata_new_; }
  // The directories that format() will format; empty afterwards.
  [[nodiscard]] const std::vector<std::string>& new_directories() const { return new_directories_; }
  // Formats the new directories. Call it after all startup validation. Rolls back on error.
  [[nodiscard]] runtime::task<result<void, std::string>> format();
  // Removes the files and directories that this startup created. Call it if startup fails before anything other than
  // format() has written to disk.
  [[nodiscard]] runtime::task<void> roll_back();

  [[nodiscard]] const std::string& cluster_id() const { return cluster_id_; }
  // The previous run's broker epoch if every online directory was shut down cleanly, otherwise -1 (KIP-966).
  [[nodiscard]] int64_t previous_broker_epoch() const;
  // Whether the previous run, which had `broker_epoch`, ended in a process crash without a reboot. In that case the
  // page cache survived, so no directory lost any writes.
  [[nodiscard]] bool was_process_crash(int64_t broker_epoch) const;
  // Whether the previous run shut down cleanly and recorded every log end offset in the seals. Valid after begin_run().
  [[nodiscard]] bool was_sealed() const;

  [[nodiscard]] LogDir& metadata_directory() const { return *metadata_directory_; }
  [[nodiscard]] const std::vector<std::unique_ptr<LogDir>>& directories() const { return directories_; }
  // Includes a separate metadata directory.
  [[nodiscard]] std::vector<LogDir*> online_directories() const;
  // Finds a log directory by path or by directory id. Returns null if there is no such directory.
  [[nodiscard]] LogDir* find(const std::string& path) const;
  [[nodiscard]] LogDir* find(const Uuid& id) const;
  [[nodiscard]] bool any_offline() const;
  [[nodiscard]] bool all_offline() const;
  // Registers a callback that runs whenever a log directory goes offline after this call. The callback may run on any
  // shard.
  void on_failure(const std::function<void(LogDir&)>& callback);

  // The path of any partition found at startup, or empty if there is none.
  [[nodiscard]] std::string any_partition_path() const;

  // Opens a partition's existing log, or creates a new log (directory_logs.cc). A future log left by an interrupted
  // move is added to ReplicaShard::future_logs. Fails with KAFKA_STORAGE_ERROR if the log may be in an offline or
  // missing directory.
  [[nodiscard]] runtime::task<storage::log_result<std::unique_ptr<storage::Log>>> open_log(ReplicaShard& shard,
                                                                                           LogSpec spec);
  // Instead of open_log(), for a log that slept when the last run ended, or that need not exist yet. Does no I/O.
  // Returns null if only open_log() can tell what became of the log.
  [[nodiscard]] std::optional<SleepingLog> claim_sleeping_log(const LogSpec& spec);
  // Opens or creates such a log.
  [[nodiscard]] runtime::task<storage::log_result<std::unique_ptr<storage::Log>>> wake_log(ReplicaShard& shard,
                                                                                           LogSpec spec,
                                                                                           LogDir& directory);
  // Whether a partition that has neither a directory nor an entry in a seal is known to have had no records here.
  [[nodiscard]] bool are_seals_complete(std::optional<int64_t> previous_epoch = {}) const;
  // Whether a seal of the last run lists the partition.
  [[nodiscard]] bool has_seal_entry(const std::string& topic, int32_t partition, Uuid topic_id) const;
  // Creates an empty future log for the partition in `target`.
  [[nodiscard]] runtime::task<storage::log_result<std::unique_ptr<storage::Log>>> create_future_log(
      ReplicaShard& shard, const storage::Log& current, LogDir& target);
  // Renames the partition directories now, and deletes them after file.delete.delay.ms.
  [[nodiscard]] runtime::task<void> delete_logs(ReplicaShard& shard, std::vector<RemovedLog> logs);
  // Likewise for one log. Returns early if its disk hangs.
  [[nodiscard]] runtime::task<void> delete_log(ReplicaShard& shard, std::shared_ptr<storage::Log> log);
  // Sets the preferred directory for a partition that does not exist yet (AlterReplicaLogDirs). Thread-safe.
  void set_preferred_directory(const std::string& topic, int32_t partition, const LogDir& directory);

  // Runs a step of the startup, which may flush only little. Returns null if the watchdog gives up on the directory;
  // `work` must own its arguments.
  template <class T>
  [[nodiscard]] runtime::task<std::optional<T>> startup_step(std::string path, runtime::task<T> work) {
    const storage::DirectoryHealthPtr& health = disks_->health_of(path);
    if (health->is_offline()) co_return std::nullopt;
    const storage::DirectoryHealth::FlushWaiter waiter(*health);
    co_return co_await unless_hung(disks_->startup_work, health, std::move(work));
  }

  // Calls LogDirectory::remove_stale_run_file() for every online directory. Call this as soon as startup validation has
  // passed, before any flush.
  [[nodiscard]] runtime::task<void> remove_stale_run_files();
  // Records the start of this broker run in every online directory. Call this before any partition is opened.
  // `previous_epoch` is the broker epoch found in the metadata (-1 if none), and `current_epoch` is the broker epoch of
  // this run. With `trust_manifests`, manifests are considered valid even if the seal is not (incarnation.h).
  [[nodiscard]] runtime::task<storage::log_result<>> begin_run(int64_t previous_epoch, int64_t current_epoch,
                                                               bool trust_manifests);

  // Call once every partition in the metadata has been opened. As in Kafka, unclaimed logs are renamed as strays.
  [[nodiscard]] runtime::task<void> finish_loading();

  // Refreshes each directory's free space, which limits how much clients may still write. Without that limit, clients
  // could fill the disk completely.
  [[nodiscard]] runtime::task<void> update_free_space();
  // Adds the log's findings to its directory's loss report. Call it before they are given up. Thread-safe.
  void report_loss(const storage::Log& log, bool is_durable) const;
  // One actionable message for each directory that is full, hung or failed, or has lost records. Thread-safe.
  [[nodiscard]] std::vector<std::string> problems() const;
  // Waits for the work that hung directories have held up. From then on, no directory is skipped as hung.
  [[nodiscard]] runtime::task<void> stop();
  // Write the checkpoint files whose contents have changed (directory_checkpoints.cc). The second one includes the log
  // start offsets and the cleaner's offsets.
  [[nodiscard]] runtime::task<void> checkpoint_high_watermarks(Replicas& replicas);
  [[nodiscard]] runtime::task<void> checkpoint_recovery_points(Replicas& replicas);
  [[nodiscard]] runtime::task<void> checkpoint_all(Replicas& replicas,
                                                   storage::LogDirectory::Pace pace = storage::LogDirectory::Pace::now);
  // Writes each directory's seal; the checkpoint methods above also do this. `is_final` means that the logs will no
  // longer change.
  [[nodiscard]] runtime::task<void> seal(Replicas& replicas, bool is_final = false);
  // Writes the seal of a partition that is about to discard committed records, or a crash would make that look like
  // a loss.
  [[nodiscard]] runtime::task<storage::log_result<>> announce_truncation(ReplicaShard& shard,
                                                                         const Partition& partition);
  [[nodiscard]] runtime::task<void> remove_deleted_partitions();
  // Writes the clean shutdown markers, so that the next startup can skip log recovery. Call this after all logs are
  // closed and the final checkpoints are written.
  [[nodiscard]] runtime::task<void> mark_clean_shutdown(int64_t broker_epoch);
  // Restores the clean shutdown markers after a startup that registered the broker but opened no log.
  [[nodiscard]] runtime::task<void> renew_clean_shutdown(int64_t broker_epoch);

 private:
  DirectorySet(runtime::Environment& environment, const metadata::NodeConfig& config, StorageFormat format,
               std::shared_ptr<DiskWatchdog> disks)
      : environment_(environment), config_(config), format_(std::move(format)), disks_(std::move(disks)) {}

  // Defined in directory_opening.cc.
  [[nodiscard]] runtime::task<result<void, std::string>> open_all();
  [[nodiscard]] runtime::task<result<void, std::string>> open_metadata_directory();
  [[nodiscard]] runtime::task<result<void, std::string>> preflight_check();
  [[nodiscard]] runtime::task<storage::log_result<std::unique_ptr<LogDir>>> open_directory(const std::string& path,
                                                                                           bool may_be_offline);
  [[nodiscard]] runtime::task<result<void, std::string>> identify_directories();
  [[nodiscard]] runtime::task<void> track_created_path(std::string directory, std::string path);

  // Defined in directory_logs.cc.
  enum class Opening : uint8_t { existing, create };
  [[nodiscard]] runtime::task<std::vector<LogDir*>> directories_containing(ReplicaShard& shard,
                                                                           const std::string& name);
  [[nodiscard]] storage::LogOptions log_options_for(ReplicaShard& shard, const LogSpec& spec, LogDir& directory,
                                                    const std::string& name, Opening opening) const;
  [[nodiscard]] storage::log_result<> check_may_create(const LogSpec& spec) const;
  // Fails if the directory hangs. A log that is then still being created is deleted afterward.
  [[nodiscard]] runtime::task<storage::log_result<std::unique_ptr<storage::Log>>> open_log_in(
      ReplicaShard& shard, const LogSpec& spec, LogDir& directory, std::string name, Opening opening);
  struct OpenAttempt;
  [[nodiscard]] runtime::task<void> run_attempt(ReplicaShard& shard, std::shared_ptr<OpenAttempt> attempt);
  [[nodiscard]] runtime::task<storage::log_result<std::unique_ptr<storage::Log>>> load_log(const LogSpec& spec,
                                                                                           LogDir& directory,
                                                                                           std::string name,
                                                                                           storage::LogOptions options);
  [[nodiscard]] runtime::task<storage::log_result<std::unique_ptr<storage::Log>>> open_existing_log(
      ReplicaShard& shard, const LogSpec& spec, const std::string& name);
  [[nodiscard]] runtime::task<std::unique_ptr<storage::Log>> resolve_duplicate(ReplicaShard& shard, const LogSpec& spec,
                                                                               std::unique_ptr<storage::Log> log,
                                                                               std::unique_ptr<storage::Log> other);
  [[nodiscard]] runtime::task<std::unique_ptr<storage::Log>> open_future_log(ReplicaShard& shard, const LogSpec& spec,
                                                                             const std::string& name);
  [[nodiscard]] runtime::task<storage::log_result<std::unique_ptr<storage::Log>>> create_log(ReplicaShard& shard,
                                                                                             const LogSpec& spec,
                                                                                             const std::string& name);
  // Marks a log created at startup as incomplete if a seal shows that this replica previously had records.
  void mark_incomplete_if_lost(storage::Log& created) const;
  // Returns the new name.
  runtime::task<std::string> rename_to_stray(LogDir& directory, std::string name, const std::string& topic,
                                             int32_t partition);

  // Makes the directory's files say that the log exists and is awake.
  [[nodiscard]] runtime::task<storage::log_result<>> announce_log(LogDir& directory, const LogSpec& spec,
                                                                  Opening opening);
  // Skips the directories that are offline or hung, and does not wait for one that hangs meanwhile.
  [[nodiscard]] runtime::task<void> update_files(Replicas& replicas, std::span<const storage::Checkpoint> checkpoints,
                                                 storage::LogDirectory::Pace pace, bool is_final);
  void forget_startup(LogDir& directory);
  // Returns null if every directory is offline. Thread-safe.
  [[nodiscard]] LogDir* choose_directory(const LogSpec& spec);

  [[nodiscard]] runtime::task<void> run_unless_hung(LogDir& directory, runtime::task<void> work);

  struct PendingDeletion {
    int64_t due_ms = 0;
    LogDir* directory = nullptr;
    std::string name;
  };
  // Returns null if the log's directory could not be renamed.
  [[nodiscard]] runtime::task<std::optional<PendingDeletion>> rename_for_deletion(RemovedLog removed, int64_t delay_ms);

  runtime::Environment& environment_;
  const metadata::NodeConfig& config_;
  StorageFormat format_;
  std::shared_ptr<DiskWatchdog> disks_;
  std::string cluster_id_;
  std::vector<std::unique_ptr<LogDir>> directories_;
  std::unique_ptr<LogDir> dedicated_metadata_dir_;  // metadata.log.dir, if it is not in log.dirs
  LogDir* metadata_directory_ = nullptr;
  bool is_metadata_new_ = false;
  std::vector<std::string> new_directories_;
  std::vector<raft::FileToWrite> pending_format_files_;  // written by format()
  std::vector<std::string> created_paths_;               // files and directories created by this startup, parents first
  std::atomic<bool> loading_{true};
  runtime::Guarded<std::map<std::pair<std::string, int32_t>, const LogDir*>> preferred_directories_;
  // The remaining members are accessed only on shard 0.
  std::vector<PendingDeletion> pending_deletions_;
  runtime::Scope held_up_work_;  // see wait_unless_hung()
};

}  // namespace moldau::replicas
