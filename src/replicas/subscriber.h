// Subscriber: the interface for components that work on this node's partitions and must be notified when they change.
//
// Callbacks run on the partition's owning shard. For a given partition they run one at a time, in Replicas::subscribe
// order; several partitions may open concurrently. The next metadata change waits until all callbacks have returned,
// except those for a partition on a hung disk.
#pragma once

#include <span>

#include "metadata/image.h"
#include "replicas/partition_key.h"
#include "runtime/task.h"

namespace moldau::replicas {

class Partition;
struct ReplicaShard;

class Subscriber {
 public:
  virtual ~Subscriber() = default;

  // The partition's log is open. `registration` is its entry in the metadata.
  virtual runtime::task<void> opened(ReplicaShard&, Partition&, const metadata::Partition& /*registration*/) {
    return runtime::ready();
  }
  // This node is now the leader, in Partition::leader_epoch(). A leader epoch bump triggers resigned() and then
  // became_leader() again.
  virtual runtime::task<void> became_leader(ReplicaShard&, Partition&) { return runtime::ready(); }
  // Instead of became_leader(), which follows later, if the log may lack records that the store has. See
  // Partition::awaits_remote_history(). Also after became_leader(), if waking has shown that.
  virtual void awaits_remote_history(ReplicaShard&, Partition&) {}
  // Another broker is now the leader, or there is no leader. Called for each leader epoch, and when moldau.durable.acks
  // or the log directory changes.
  virtual runtime::task<void> became_follower(ReplicaShard&, Partition&) { return runtime::ready(); }
  // This node no longer leads the partition, or the log directory has failed. Must not return before the subscriber has
  // stopped using the partition as its leader.
  virtual runtime::task<void> resigned(ReplicaShard&, Partition&) { return runtime::ready(); }
  // The partition was removed from the shard, and its log is about to be deleted. Must not return before the subscriber
  // has stopped using the log.
  virtual runtime::task<void> removed(ReplicaShard&, PartitionKey) { return runtime::ready(); }

  // The partition has woken, and nobody has used its log yet. This one may interrupt any other callback.
  virtual void woken(ReplicaShard&, Partition&) {}
  // This node leads the partition, and its topic's settings may have changed.
  virtual runtime::task<void> reconfigured(ReplicaShard&, Partition&) { return runtime::ready(); }

  // Topics were deleted, and their partitions on this shard removed. Called on every shard.
  virtual void topics_deleted(ReplicaShard&, std::span<const metadata::TopicPtr>) {}
  // A broker config, a feature or a quota may have changed. Called on shard 0, including for the first image.
  virtual runtime::task<void> broker_settings_changed(const metadata::MetadataImage&) { return runtime::ready(); }
  // ACLs may have changed. Called on shard 0, including for the first image.
  virtual runtime::task<void> acls_changed(const metadata::MetadataImage&) { return runtime::ready(); }
};

}  // namespace moldau::replicas
