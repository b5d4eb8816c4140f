// Subscriber: the interface of classes that work on this node's partitions and must know when these change.
//
// Calls run on the partition's home shard. For one partition they run one at a time, in the order of
// Replicas::subscribe; several partitions may open at the same time. The next change of metadata waits until all calls
// have ended.
#pragma once

#include <span>

#include "metadata/image.h"
#include "runtime/task.h"

namespace moldau::replicas {

class Partition;
struct PartitionKey;
struct ReplicaShard;

class Subscriber {
 public:
  virtual ~Subscriber() = default;

  // The partition's log is open. `described`: its entry in the metadata.
  virtual runtime::task<void> opened(ReplicaShard&, Partition&, const metadata::Partition& /*described*/) {
    return runtime::ready();
  }
  // This node now leads the partition, in Partition::leader_epoch(). A new epoch of the same leader is another call,
  // after one of resigned().
  virtual runtime::task<void> became_leader(ReplicaShard&, Partition&) { return runtime::ready(); }
  // Another broker leads the partition now, or none does. Called for each of its epochs, and when the partition's
  // durability has changed.
  virtual runtime::task<void> became_follower(ReplicaShard&, Partition&) { return runtime::ready(); }
  // This node no longer leads the partition, or the log directory has failed. Must not return before the subscriber has
  // stopped using the partition as its leader.
  virtual runtime::task<void> resigned(ReplicaShard&, Partition&) { return runtime::ready(); }
  // The partition was removed from the shard, and its log is about to be deleted. Must not return before the subscriber
  // has stopped using the log.
  virtual runtime::task<void> removed(ReplicaShard&, PartitionKey) { return runtime::ready(); }

  // This node leads the partition, and its topic's settings may have changed.
  virtual runtime::task<void> reconfigured(ReplicaShard&, Partition&) { return runtime::ready(); }

  // Topics were deleted, and their partitions on this shard removed. Called on every shard.
  virtual void topics_deleted(ReplicaShard&, std::span<const metadata::TopicPtr>) {}
  // A broker setting, a feature or a quota may have changed. Called on shard 0, also for the first image.
  virtual runtime::task<void> broker_settings_changed(const metadata::MetadataImage&) { return runtime::ready(); }
  // ACLs may have changed. Called likewise.
  virtual runtime::task<void> acls_changed(const metadata::MetadataImage&) { return runtime::ready(); }
};

}  // namespace moldau::replicas
