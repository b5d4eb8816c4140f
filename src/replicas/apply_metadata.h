// Applies new metadata to this node's partitions. Every shard installs the image, creates or opens the logs of the
// partitions it owns, drops deleted partitions, passes config changes to the logs, and notifies the subscribers
// (replicas/subscriber.h).
#pragma once

#include <memory>

#include "metadata/loader.h"
#include "replicas/replicas.h"

namespace moldau::replicas {

// Makes the image visible to clients on every shard before apply_metadata() has acted on it. Does nothing for the first
// image.
runtime::task<void> expose_metadata(Replicas& replicas, std::shared_ptr<const metadata::PublishedMetadata> published);

// Returns once every shard has applied the image. Calls must not overlap.
runtime::task<void> apply_metadata(Replicas& replicas, std::shared_ptr<const metadata::PublishedMetadata> published);

// Lets a leader that awaits its remote history serve, if it still leads in `epoch`, and tells the subscribers.
runtime::task<void> resume_leader(ReplicaShard& shard, Partition& partition, LeaderEpoch epoch);

// Tells the subscribers that the partition's settings may have changed.
runtime::task<void> notify_reconfigured(ReplicaShard& shard, std::shared_ptr<Partition> partition);

// Tries again to open the logs that could not be opened because a disk was full or hung. Called periodically on each
// shard.
runtime::task<void> retry_unopened_logs(ReplicaShard& shard);

}  // namespace moldau::replicas
