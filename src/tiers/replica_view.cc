#include "tiers/replica_view.h"

#include "replicas/topic_settings.h"

namespace moldau::tiers {

using runtime::task;

namespace {

TieringPolicy policy_of(const metadata::TopicConfig& topic, const storage::LogConfig& log) {
  constexpr int64_t same_as_local_retention = -1;
  return {.is_tiered = log.is_tiered,
          .deletes_on_disable = topic.remote_log_delete_on_disable && !topic.remote_storage_enable,
          .is_copy_disabled = topic.remote_log_copy_disable,
          .retention_ms = log.has_delete_policy ? log.retention_ms : -1,
          .retention_bytes = log.has_delete_policy ? log.retention_bytes : -1,
          .copy_lag_ms =
              topic.remote_copy_lag_ms == same_as_local_retention ? log.local_retention_ms : topic.remote_copy_lag_ms,
          .copy_lag_bytes = topic.remote_copy_lag_bytes == same_as_local_retention ? log.local_retention_bytes
                                                                                   : topic.remote_copy_lag_bytes};
}

task<log_result<ReplicaView>> take_view(replicas::ReplicaShard& shard, replicas::Partition& partition) {
  const std::shared_ptr<storage::Log> log = partition.shared_log();
  // The leader epochs of a corrupt log may be wrong, and a lost log is about to change.
  if (log->corruption().needs_truncation() || (partition.is_leader() && partition.awaits_remote_history()))
    co_return fail(interrupted_error());
  ReplicaView view{.topic = partition.topic(),
                   .partition = {partition.topic_id(), partition.index()},
                   .policy = policy_of(replicas::topic_config(shard, *shard.image, partition.topic()), log->config()),
                   .is_leader = partition.may_serve_as_leader(),
                   .leader_epoch = LeaderEpoch(partition.leader_epoch()),
                   .history = history_of(*log),
                   .log_start = log->log_start_offset(),
                   .local_start = log->local_start_offset(),
                   .last_stable = log->last_stable_offset(),
                   .retention_limit = std::min(log->retention_limit(), log->high_watermark()),
                   .now_ms = log->expiry_now_ms()};
  const uint64_t truncation_count = log->truncation_count();
  const Offset high_watermark = log->high_watermark();
  const std::vector<storage::SegmentPtr> segments = log->segments_between(view.local_start, Offset(INT64_MAX));
  for (size_t i = 0; i < segments.size(); ++i) {
    storage::Segment& segment = *segments[i];
    const Offset end = i + 1 < segments.size() ? segments[i + 1]->base_offset() : view.history.end;
    log_result<uint32_t> committed_bytes = segment.size_bytes();
    if (end > high_watermark) committed_bytes = co_await segment.scan_start_position(high_watermark);
    const log_result<int64_t> max_timestamp_ms = co_await segment.largest_timestamp_ms();
    log_result<int64_t> written_ms = INT64_MAX;
    if (view.policy.copy_lag_ms > 0) written_ms = co_await segment.modified_ms();
    if (segment.is_deleted() || truncation_count != log->truncation_count()) co_return fail(interrupted_error());
    if (!written_ms) co_return fail(written_ms.error());
    if (!committed_bytes || !max_timestamp_ms)
      co_return fail(committed_bytes ? max_timestamp_ms.error() : committed_bytes.error());
    view.segments.push_back({{segment.base_offset(), end}, *committed_bytes, *max_timestamp_ms, *written_ms});
  }
  co_return view;
}

}  // namespace

task<log_result<ReplicaView>> view_replica(const Context& context, PartitionId partition) {
  return context.on_partition(partition, &take_view);
}

}  // namespace moldau::tiers
