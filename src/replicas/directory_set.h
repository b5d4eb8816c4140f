// DirectorySet: the node's log.dirs, and metadata.log.dir where that is another one. Which partition lies where, who
// may write there, and the checkpoints beside them.
//
// Opened by the node before anything else; afterwards what takes a ReplicaShard is called on the shard of the
// partition, the rest on shard 0. A directory that fails goes offline (storage::DirectoryHealth); the others go on.
// What follows from a failure is directory_failures.h, moving partitions replica_mover.h. docs/internals/directories.md
// has the whole story.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "controller/local_node.h"
#include "raft/format.h"
#include "replicas/replicas.h"
#include "storage/log.h"
#include "storage/log_directory.h"

namespace moldau::replicas {

// One of log.dirs.
struct LogDir {
  std::unique_ptr<storage::LogDirectory> files;
  Uuid id;                             // nil of one that could not be opened
  std::atomic<int64_t> partitions{0};  // here or on their way; new ones go where there are fewest
  std::atomic<bool> is_cordoned{
      false};  // nothing new is placed here while there is another one (cordoned_directories.h)
  // What was found at the start, by name: whether a topic of the metadata has it, and whether its log was opened.
  enum class Found : uint8_t { unclaimed, claimed, opened };
  std::unordered_map<std::string, std::atomic<Found>> found;
  std::unordered_map<std::string, std::string> found_futures;  // by the partition's own name, their names

  // As they stand on disk.
  std::vector<storage::PartitionOffset> written_recovery_points;
  std::vector<storage::PartitionOffset> written_log_starts;
  std::vector<storage::PartitionOffset> written_high_watermarks;
  std::vector<storage::PartitionOffset> written_cleaner_offsets;
  storage::DirectorySeal written_seal;

  [[nodiscard]] const std::string& path() const { return files->path(); }
  [[nodiscard]] bool is_offline() const { return files->is_offline(); }
};

// The replica that this node is to hold.
struct WantedLog {
  std::string topic;
  Uuid topic_id;
  int32_t partition = 0;
  Uuid directory;           // where the metadata has it; perhaps a reserved id
  bool is_new = false;      // the topic has just been made: there cannot be a log yet
  bool has_leader = false;  // another broker leads, so a lost log can be copied again
  LeaderEpoch leader_epoch{INT32_MAX};
  storage::LogConfig config;
};

// How new directories are formatted. By default, the node becomes a cluster of its own.
struct StorageFormat {
  std::optional<std::string> cluster_id;  // null: that of the formatted directories, or a new one
  std::string new_cluster_id;             // empty: a random one
  metadata::MetadataRecords bootstrap = controller::bootstrap_records();  // what an empty metadata log begins with
  std::optional<std::vector<raft::Voter>> voters;  // of a new dynamic quorum (KIP-853); null: this node alone
  int16_t kraft_version = 1;                       // 0: controller.quorum.voters names the voters
};

class DirectorySet {
 public:
  // Locks every directory, making it if it is missing, and checks that it is this node's. Writes nothing else. A
  // directory that cannot be read or written is offline, unless it is the metadata's or the last one. The error is a
  // sentence that says what to do; everything is as it was then.
  [[nodiscard]] static runtime::task<result<std::unique_ptr<DirectorySet>, std::string>> open(
      runtime::Environment& environment, const metadata::NodeConfig& config, StorageFormat format = {});
  ~DirectorySet();

  // Whether format() will make the metadata directory. If not, it holds a cluster's metadata, which may still refuse
  // the start.
  [[nodiscard]] bool is_metadata_new() const { return is_metadata_new_; }
  // The directories that format() will format; empty afterwards.
  [[nodiscard]] const std::vector<std::string>& new_directories() const { return new_directories_; }
  // Formats the directories that are new, after everything that could refuse the start. On an error everything is as it
  // was.
  [[nodiscard]] runtime::task<result<void, std::string>> format();
  // The start is refused before anything but format() has written: removes what this start has made.
  [[nodiscard]] runtime::task<void> take_back();

  [[nodiscard]] const std::string& cluster_id() const { return cluster_id_; }
  // Of the last run, if it stopped in order in every directory; else -1 (KIP-966).
  [[nodiscard]] int64_t previous_broker_epoch() const;
  // Whether the last run, which had this epoch, was only killed: every directory holds all that it wrote.
  [[nodiscard]] bool was_only_killed(int64_t broker_epoch) const;
  // Whether it stopped in order and sealed where each log ends. Valid after begin_run().
  [[nodiscard]] bool was_sealed() const;

  [[nodiscard]] LogDir& metadata_directory() const { return *metadata_directory_; }
  [[nodiscard]] const std::vector<std::unique_ptr<LogDir>>& directories() const { return directories_; }
  // Null: there is none.
  [[nodiscard]] LogDir* find(const std::string& path) const;
  [[nodiscard]] LogDir* find(const Uuid& id) const;
  [[nodiscard]] bool any_offline() const;
  [[nodiscard]] bool all_offline() const;
  // Has `tell` called on whatever shard when a directory fails from now on.
  void on_failure(const std::function<void(LogDir&)>& tell);

  // The path of a partition that was found at the start; empty where there is none.
  [[nodiscard]] std::string any_partition_found() const;

  // Opens the log of a partition where it lies, or makes it where it belongs (directory_logs.cc). The copy that an
  // interrupted move has left goes to the futures of the shard.
  [[nodiscard]] runtime::task<storage::log_result<std::unique_ptr<storage::Log>>> open_log(ReplicaShard& shard,
                                                                                           WantedLog wanted);
  // An empty log for the copy of a partition in another directory.
  [[nodiscard]] runtime::task<storage::log_result<std::unique_ptr<storage::Log>>> make_future(
      ReplicaShard& shard, const storage::Log& current, LogDir& target);
  // The partitions are gone from their directories: theirs are renamed now and removed after file.delete.delay.ms.
  [[nodiscard]] runtime::task<void> delete_logs(ReplicaShard& shard, std::vector<std::shared_ptr<storage::Log>> logs);
  [[nodiscard]] runtime::task<void> delete_log(ReplicaShard& shard, std::shared_ptr<storage::Log> log);
  // A partition that is made later shall lie in this directory (AlterReplicaLogDirs). On shard 0.
  void prefer(const std::string& topic, int32_t partition, const LogDir& directory);

  // As soon as the start is decided, before anything is flushed (LogDirectory::forget_older_boot).
  [[nodiscard]] runtime::task<void> forget_older_boots();
  // Before any partition is opened: the broker epoch that the metadata had (-1: none), and that of this run.
  // `manifests_count`: even where the seal does not (incarnation.h).
  [[nodiscard]] runtime::task<storage::log_result<>> begin_run(int64_t found, int64_t own, bool manifests_count);

  // Everything that the metadata knows has been opened: what nobody claimed is stray and is set aside, as Kafka does.
  [[nodiscard]] runtime::task<void> finish_loading();

  // How much clients may still write; without it they may fill the disk to its end.
  [[nodiscard]] runtime::task<void> measure_room();
  // Held by whoever gathers offsets for a checkpoint and writes it.
  [[nodiscard]] runtime::task<runtime::Mutex::Held> hold_checkpoints() { return checkpointing_.lock(); }
  // directory_checkpoints.cc
  [[nodiscard]] runtime::task<void> checkpoint_high_watermarks(Replicas& replicas);
  [[nodiscard]] runtime::task<void> checkpoint_recovery_points(Replicas& replicas);
  // Those two write the seals as well. `is_final`: the logs will not change any more.
  [[nodiscard]] runtime::task<void> seal(Replicas& replicas, bool is_final = false);
  [[nodiscard]] runtime::task<void> remove_deleted_partitions();
  // After every log was closed: the last checkpoints were written, so the next start need not recover.
  [[nodiscard]] runtime::task<void> mark_clean_shutdown(int64_t broker_epoch);
  // After a start that registered the broker but opened no log: marks those directories again that were clean before.
  [[nodiscard]] runtime::task<void> renew_clean_shutdown(int64_t broker_epoch);

 private:
  DirectorySet(runtime::Environment& environment, const metadata::NodeConfig& config, StorageFormat format)
      : environment_(environment), config_(config), format_(std::move(format)) {}

  // directory_opening.cc
  [[nodiscard]] runtime::task<result<void, std::string>> open_all();
  [[nodiscard]] runtime::task<result<void, std::string>> open_metadata_directory();
  [[nodiscard]] runtime::task<result<void, std::string>> look_first();
  [[nodiscard]] runtime::task<storage::log_result<std::unique_ptr<LogDir>>> open_one(const std::string& path,
                                                                                     bool may_be_offline);
  [[nodiscard]] std::vector<LogDir*> online_directories() const;
  [[nodiscard]] runtime::task<result<void, std::string>> recognise();
  [[nodiscard]] runtime::task<void> note_missing(std::string path);

  // directory_logs.cc
  [[nodiscard]] runtime::task<std::vector<LogDir*>> holders_of(const std::string& name);
  [[nodiscard]] storage::LogOptions options_of(ReplicaShard& shard, const WantedLog& wanted, LogDir& directory,
                                               const std::string& name) const;
  [[nodiscard]] runtime::task<storage::log_result<std::unique_ptr<storage::Log>>> open_in(ReplicaShard& shard,
                                                                                          const WantedLog& wanted,
                                                                                          LogDir& directory,
                                                                                          std::string name);
  [[nodiscard]] runtime::task<storage::log_result<std::unique_ptr<storage::Log>>> open_found(ReplicaShard& shard,
                                                                                             const WantedLog& wanted,
                                                                                             const std::string& name);
  [[nodiscard]] runtime::task<std::unique_ptr<storage::Log>> one_of_two(ReplicaShard& shard, const WantedLog& wanted,
                                                                        std::unique_ptr<storage::Log> one,
                                                                        std::unique_ptr<storage::Log> other);
  [[nodiscard]] runtime::task<std::unique_ptr<storage::Log>> open_future(ReplicaShard& shard, const WantedLog& wanted,
                                                                         const std::string& name);
  [[nodiscard]] runtime::task<storage::log_result<std::unique_ptr<storage::Log>>> make_log(ReplicaShard& shard,
                                                                                           const WantedLog& wanted,
                                                                                           const std::string& name);
  // Of a log that was created at the start: whether a seal says that there was one with records.
  void note_if_lost(storage::Log& created) const;
  [[nodiscard]] runtime::task<void> set_aside(LogDir& directory, std::string name, const std::string& topic,
                                              int32_t partition);

  // On shard 0.
  // Chooses the directory of a new log, and removes what its checkpoints say of an earlier one with the same name:
  // after a crash the new log would begin where that one did. Null: every directory is offline.
  [[nodiscard]] runtime::task<storage::log_result<LogDir*>> place(Replicas& replicas, const WantedLog& wanted);
  // Leaves only the partitions that this node has in the checkpoints.
  [[nodiscard]] runtime::task<void> forget_deleted_partitions(Replicas& replicas);
  [[nodiscard]] runtime::task<storage::log_result<>> forget_checkpoints(LogDir& directory, const WantedLog& wanted);
  [[nodiscard]] LogDir* place_new(const WantedLog& wanted);

  struct Deleted {
    int64_t due_ms = 0;
    LogDir* directory = nullptr;
    std::string name;
  };
  // Null: its directory could not be renamed.
  [[nodiscard]] runtime::task<std::optional<Deleted>> set_deleted_aside(storage::Log& log);

  runtime::Environment& environment_;
  const metadata::NodeConfig& config_;
  StorageFormat format_;
  std::string cluster_id_;
  std::vector<std::unique_ptr<LogDir>> directories_;
  std::unique_ptr<LogDir> metadata_only_;  // metadata.log.dir where it is none of log.dirs
  LogDir* metadata_directory_ = nullptr;
  bool is_metadata_new_ = false;
  std::vector<std::string> new_directories_;
  std::vector<raft::FileToWrite> to_write_;  // by format()
  std::vector<std::string> made_;            // files and directories that this start has made, parents first
  std::atomic<bool> loading_{true};
  // On shard 0.
  std::vector<Deleted> deleted_;
  std::map<std::pair<std::string, int32_t>, const LogDir*> preferred_;
  runtime::Mutex checkpointing_;
};

}  // namespace moldau::replicas
