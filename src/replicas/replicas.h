// Replicas: the partitions of this node, spread over its shards, with their log directories and the subscribers to
// their changes.
//
// Owned by the node. A partition's home shard follows from its topic id and index alone, so every shard can find it
// without a shared table. Classes that work on partitions (the cleaner, the scrubber, the mover, coordinators)
// subscribe; Replicas knows none of them.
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
#include "runtime/per_shard.h"
#include "runtime/trusted_clock.h"

namespace moldau::replicas {

class DirectorySet;

class Replicas {
 public:
  // The first two must outlive the replicas.
  Replicas(runtime::Environment& environment, const metadata::LoadedConfig& loaded,
           client::SecurityPtr connections_to_brokers = nullptr);
  ~Replicas();

  runtime::Environment& environment;
  const metadata::NodeConfig& config;
  const metadata::ConfigMap& given_config;  // every key that was set at the start
  client::SecurityPtr to_brokers;           // how this node connects to other brokers
  runtime::TrustedClock clock;              // decides the age of records; ClockWatch guards it against jumps
  ReplicationThrottle leader_throttle;      // leader.replication.throttled.rate
  ReplicationThrottle follower_throttle;    // follower.replication.throttled.rate
  runtime::PerShard<ReplicaShard> shards;
  std::unique_ptr<DirectorySet> directories;  // log.dirs; set by the node before a log is opened
  std::atomic<int64_t> broker_epoch{-1};      // of this broker's registration; -1 before it
  std::atomic<int64_t> applied_offset{-1};    // of the newest metadata record that every shard has applied
  // When the node last knew all that the controllers had decided, on the shards' clock. A node with its own controller
  // always does.
  std::atomic<int64_t> current_since_us{INT64_MAX};
  std::atomic<bool> is_stopping{false};  // the node was asked to stop: waits of its start end early

  // Adds a subscriber, which must outlive the last change of metadata. Subscribers are notified in the order of their
  // subscription. Call it before the first image arrives.
  void subscribe(Subscriber& subscriber) { subscribers_.push_back(&subscriber); }
  [[nodiscard]] const std::vector<Subscriber*>& subscribers() const { return subscribers_; }

  [[nodiscard]] ReplicaShard& home_of(const Uuid& topic_id, int32_t partition) const {
    return shards.at(PartitionKeyHash{}({topic_id, partition}) % shards.size());
  }
  [[nodiscard]] ReplicaShard& first_shard() const { return shards.first(); }
  [[nodiscard]] int64_t wall_clock_ms() const { return environment.wall_clock_ms(); }
  // This broker in the newest metadata; null before it has registered. On shard 0.
  [[nodiscard]] const metadata::Broker* self() const;
  // The node's effective configuration: dynamic settings of this broker override those of all brokers, which override
  // the file.
  [[nodiscard]] metadata::EffectiveConfig effective_config(const metadata::MetadataImage& image) const;
  // A rate that can only be set while the broker runs, for itself or for all brokers. INT64_MAX if it is not set.
  [[nodiscard]] int64_t dynamic_rate(const metadata::MetadataImage& image, std::string_view key) const;

 private:
  std::vector<Subscriber*> subscribers_;
};

}  // namespace moldau::replicas
