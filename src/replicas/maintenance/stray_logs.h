// Deletes the logs of replicas that were moved off this broker while it was down. Apache Kafka keeps such stray logs
// forever, but a balancer that replaces lost brokers would fill the disks with them.
//
// The metadata alone does not prove that a log is redundant, because it may have been restored from a backup. The
// partition's leader must confirm that it has every record of the log. Runs on shard 0.
#pragma once

#include "replicas/directories/directory_set.h"

namespace moldau::replicas {

// Deletes or permanently keeps each of `directory.pending_strays`, and removes it from that list. A log remains pending
// while its partition is under-replicated or the leader does not respond.
[[nodiscard]] runtime::task<void> resolve_stray_logs(ReplicaShard& shard, LogDir& directory);

}  // namespace moldau::replicas
