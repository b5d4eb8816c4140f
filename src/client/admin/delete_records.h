// Deletes the oldest records of partitions (DeleteRecords, KIP-107). Call on the shard that owns the Cluster.
#pragma once

#include <map>

#include "client/offsets.h"

namespace moldau::client {

using NewStartOffsets = std::map<TopicPartition, client_result<int64_t>>;

// Deletes the records before the given offset of each partition, with one request per leader. Returns each partition's
// new start offset or its error. A schedule topic keeps its pending records, so its start offset may stay lower.
// Transient errors are retried up to the cluster's retry timeout.
task<NewStartOffsets> delete_records(Cluster& cluster, std::map<TopicPartition, int64_t> offsets);

}  // namespace moldau::client
