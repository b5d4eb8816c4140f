// Replicas: the partitions of this node, spread over its shards, with their log directories and the subscribers to
// their changes.
//
// Owned by the node. A partition's owning shard is a function of its topic id and index, so every shard can find it
// without a shared table. Components that work on partitions (the cleaner, the scrubber, the mover, coordinators)
// subscribe to changes; Replicas does not depend on any of them.
#pragma once

#include <atomic>
#include <memory>
#include <vector>

#include "client/security.h"
#include "metadata/config/load_node_config.h"
#include "replicas/replica_shard.h"
#include "replicas/replication_throttle.h"
#include "replicas/subscriber.h"
#include "runtime/environment.h"
#include "runtime/guarded.h"
#include "runtime/latest.h"
#include "runtime/per_shard.h"
#include "runtime/trusted_clock.h"

namespace moldau::replicas {

class DirectorySet;
class DiskWatchdog;

class Replicas {
 public:
  // `environment` and `loaded_config` must outlive this object.
  Replicas(runtime::Environment& environment, const metadata::LoadedConfig& loaded_config,
           client::SecurityPtr broker_security = nullptr);
  ~Replicas();

  runtime::Environment& environment;
  const metadata::NodeConfig& config;
  const metadata::ConfigMap& static_config;   // all configs set at startup
  client::SecurityPtr inter_broker_security;  // security settings for inter-broker connections
  runtime::TrustedClock clock;                // used to compute record age; ClockMonitor guards against clock jumps
  ReplicationThrottle leader_throttle;        // leader.replication.throttled.rate
  ReplicationThrottle follower_throttle;      // follower.replication.throttled.rate
  runtime::PerShard<ReplicaShard> shards;
  runtime::Latest<metadata::MetadataImage> exposed_image;  // see expose_metadata()
  std::shared_ptr<DiskWatchdog> disks;
  std::unique_ptr<DirectorySet> directories;          // log.dirs; set by the node before a log is opened
  std::atomic<int64_t> broker_epoch{-1};              // -1 until the broker has registered
  std::atomic<int64_t> applied_metadata_offset{-1};   // latest metadata offset applied by all shards
  std::atomic<int64_t> applying_since_us{INT64_MAX};  // when the metadata change in progress began, if any
  // When the node's metadata was last known to be up to date, on the shards' clock. INT64_MAX for a node with its own
  // controller, which is always up to date.
  std::atomic<int64_t> metadata_caught_up_us{INT64_MAX};
  runtime::Guarded<std::vector<Uuid>> topics_in_use;  // as of the last heartbeat
  std::atomic<bool> is_stopping{false};               // shutdown was requested; aborts waits during startup

  // Adds a subscriber, which must outlive the last metadata change. Subscribers are notified in subscription order.
  // Call it before the first image arrives.
  void subscribe(Subscriber& subscriber) { subscribers_.push_back(&subscriber); }
  [[nodiscard]] const std::vector<Subscriber*>& subscribers() const { return subscribers_; }

  [[nodiscard]] ReplicaShard& shard_of(const Uuid& topic_id, int32_t partition) const {
    return shards.at(PartitionKeyHash{}({topic_id, partition}) % shards.size());
  }
  [[nodiscard]] ReplicaShard& first_shard() const { return shards.first(); }
  [[nodiscard]] int64_t wall_clock_ms() const { return environment.wall_clock_ms(); }
  // This broker's registration in the latest metadata, or null before the broker has registered. Must be called on
  // shard 0.
  [[nodiscard]] const metadata::Broker* own_registration() const;
  // The node's effective configuration: per-broker dynamic configs override cluster-wide defaults, which override the
  // static config.
  [[nodiscard]] metadata::EffectiveConfig effective_config(const metadata::MetadataImage& image) const;
  // Reads a throttle rate (in bytes per second) that can only be set dynamically, per broker or cluster-wide. Returns
  // INT64_MAX if the config is not set.
  [[nodiscard]] int64_t dynamic_rate(const metadata::MetadataImage& image, std::string_view key) const;

 private:
  std::vector<Subscriber*> subscribers_;
};

}  // namespace moldau::replicas
