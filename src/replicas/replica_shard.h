// ReplicaShard: the partitions owned by one shard, and that shard's view of the metadata.
//
// Owned by Replicas, one per shard, and used on that shard only. A task that needs the metadata copies `image` once: an
// image never changes, but a newer one may replace it whenever the task suspends.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <unordered_map>
#include <unordered_set>

#include "base/metrics.h"
#include "base/uuid.h"
#include "metadata/config/config.h"
#include "metadata/config/topic_config.h"
#include "metadata/image.h"
#include "protocol/error_code.h"
#include "replicas/partition_context.h"
#include "replicas/partition_key.h"
#include "runtime/environment.h"
#include "runtime/scope.h"
#include "runtime/semaphore.h"
#include "runtime/signal.h"
#include "storage/directory/group_commit.h"
#include "storage/log_config.h"
#include "storage/open_files.h"

namespace moldau::replicas {

class Partition;
class Replicas;

// The broker registrations in a shard's latest metadata image.
class KnownBrokers final : public replication::Brokers {
 public:
  explicit KnownBrokers(const metadata::MetadataImagePtr& image) : image_(image) {}
  [[nodiscard]] std::optional<replication::BrokerRegistration> find(int32_t broker) const override;

 private:
  const metadata::MetadataImagePtr& image_;
};

// Why a follower makes no progress, and since when (on the shard's clock).
struct FetchStall {
  std::string reason;
  int64_t since_ms = 0;
};

struct ByDueTime {
  bool operator()(const Partition* a, const Partition* b) const;
};

struct ReplicaShard {
  ReplicaShard(Replicas& owner, runtime::Shard& runtime_shard);
  ~ReplicaShard();

  Replicas& replicas;
  runtime::Shard& shard;
  MetricRegistry metrics;
  metadata::MetadataImagePtr image;
  bool has_applied_image = false;  // an image has been applied, not just received
  KnownBrokers brokers{image};
  LeadershipContext leadership;
  // Effective configs, derived from the metadata image.
  metadata::EffectiveConfig config{metadata::ConfigMap{}};
  metadata::TopicConfig topic_defaults;  // for settings that a topic does not override
  storage::ProducerStateConfig producer_state_config;
  int64_t sleep_ms = -1;                 // moldau.partition.sleep.ms
  std::set<std::string> durable_topics;  // those that set moldau.durable.acks=true themselves
  storage::TailCache tail_cache;
  storage::OpenFiles open_files;
  // Declared after `open_files`, because a log's destructor closes its files through that cache.
  std::map<std::string, storage::GroupCommit> group_commits;  // by log directory
  using Partitions = std::unordered_map<PartitionKey, std::shared_ptr<Partition>, PartitionKeyHash>;
  UnsettledPartitions unsettled_partitions;
  Partitions partitions;                           // may be a million: never visit them periodically, nor in one turn
  Partitions awake_partitions;                     // those of them whose logs are open
  std::set<Partition*, ByDueTime> due_partitions;  // the sleeping ones, by Partition::due_ms
  std::optional<int64_t> refused_wake_ms;          // when too many logs were last open to wake another
  std::vector<PartitionKey> reserve_logs;          // opened for maintenance while clients held most of the others
  std::optional<int64_t> work_behind_since_ms;     // due partitions have waited for room ever since
  runtime::Semaphore wake_slots{8};  // bounds the logs that are opened at once, and so the I/O threads that they take
  // Future logs of partitions that are being moved to another log directory (AlterReplicaLogDirs).
  std::unordered_map<PartitionKey, std::shared_ptr<storage::Log>, PartitionKeyHash> future_logs;
  // Partitions whose log could not be opened. The value is true if the error is retriable, such as a full disk.
  std::unordered_map<PartitionKey, bool, PartitionKeyHash> unopened_logs;
  // Partitions that are being removed. If a disk hangs, that outlasts the metadata change.
  std::unordered_set<PartitionKey, PartitionKeyHash> dropping;
  // Replication state that is kept on the shard because it must outlive any individual replica fetcher.
  ThrottledReplicas throttled_followers;  // follower.replication.throttled.replicas
  std::unordered_map<PartitionKey, FetchStall, PartitionKeyHash> fetch_stalls;  // in the current leader epoch
  runtime::Scope held_up_work;                                                  // see wait_unless_hung()
  std::set<int32_t> failed_peers;  // brokers to which a connection attempt has failed, until LinkMonitor takes them
  runtime::Mutex open_mutex;       // serializes metadata changes and retries of unopened logs
  // The next two members let periodic tasks avoid scanning every partition.
  bool uses_flush_ms = false;        // flush.ms has been set on some partition
  runtime::Signal corruption_found;  // signaled every second while any log is corrupt (withdrawals.h)

  void set_config(metadata::EffectiveConfig effective);
  // Takes the image that other shards may already show to clients, unless it is the first.
  void refresh_image();

  // Null if the partition is not open on this shard.
  [[nodiscard]] Partition* find(const Uuid& topic_id, int32_t partition) const;
  // Null also if it sleeps.
  [[nodiscard]] Partition* find_awake(const Uuid& topic_id, int32_t partition) const;
  // Calls `visit(topic, registration, partition)` for each partition of this shard that the image has, in slices.
  using Visit = std::function<void(const metadata::Topic&, const metadata::Partition&, Partition&)>;
  [[nodiscard]] runtime::task<void> visit_partitions(metadata::MetadataImagePtr in, Visit visit) const;
  // The directories of the partition's log and of its future log, if any.
  [[nodiscard]] std::vector<storage::DirectoryHealthPtr> disks_of(const PartitionKey& key) const;
  // The error to return to a client when find() returns null.
  [[nodiscard]] protocol::ErrorCode missing_partition_error(const PartitionKey& key) const {
    return unopened_logs.contains(key) ? protocol::ErrorCode::kafka_storage_error
                                       : protocol::ErrorCode::not_leader_or_follower;
  }
  // The group commit for this shard's logs in a directory.
  [[nodiscard]] storage::GroupCommit& group_commit_for(const storage::DirectoryHealthPtr& directory);
};

// The labels of a partition's metrics.
[[nodiscard]] MetricLabels partition_labels(const std::string& topic, int32_t partition);

}  // namespace moldau::replicas
