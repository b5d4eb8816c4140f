// Puts idle partitions to sleep, and wakes them. See docs/internals/sleep.md.
//
// A sleeping partition has no open log and causes no periodic work. One that has never had a record has no files
// either. Call these functions on the partition's shard.
#pragma once

#include "metadata/config/topic_config.h"
#include "replicas/partition.h"
#include "replicas/replica_shard.h"

namespace moldau::replicas {

// False for the topics whose logs a component watches: internal, tiered and schedule topics.
[[nodiscard]] bool may_sleep(const ReplicaShard& shard, std::string_view topic, const metadata::TopicConfig& config);

enum class WakeReason : uint8_t {
  use,          // the partition stays awake for moldau.partition.sleep.ms
  maintenance,  // it may fall asleep again at once
};
// Opens the log, unless it is open, and returns the error for a client if that fails. Callers return in order. The
// partition stays awake while the caller shares ownership of it.
[[nodiscard]] runtime::task<protocol::ErrorCode> wake(ReplicaShard& shard, std::shared_ptr<Partition> partition,
                                                      WakeReason reason = WakeReason::use);

// Whether a partition was refused within the last ten seconds, because too many logs were open.
[[nodiscard]] bool refuses_to_wake(const ReplicaShard& shard);

// Whether another log can be opened without taking the memory that clients may need for theirs.
[[nodiscard]] bool has_room_for_maintenance(const ReplicaShard& shard);

// Makes a sleeping partition wake at that time since the epoch, or as soon after as there is room. INT64_MAX cancels
// that.
void schedule_work(ReplicaShard& shard, Partition& partition, int64_t due_ms);

// The partitions that are awake and that this broker leads, each with its end offset when it woke.
[[nodiscard]] std::vector<std::pair<PartitionKey, Offset>> awake_leaders(const ReplicaShard& shard);
// Likewise, the sleeping ones that were written within `within_ms`: the `max_count` newest. Visits all, in slices.
[[nodiscard]] runtime::task<std::vector<std::pair<PartitionKey, Offset>>> recently_written_sleepers(
    const ReplicaShard& shard, int64_t within_ms, size_t max_count);

// Periodic jobs of a shard. Both end early once `stop` is requested.
[[nodiscard]] runtime::task<void> put_idle_partitions_to_sleep(ReplicaShard& shard, const runtime::StopToken& stop);
[[nodiscard]] runtime::task<void> wake_due_partitions(ReplicaShard& shard, const runtime::StopToken& stop);
// Tries again to wake the partitions that could not be woken.
[[nodiscard]] runtime::task<void> retry_failed_wakes(ReplicaShard& shard);

}  // namespace moldau::replicas
