// Offsets below the local start offset for which no remote segment is known. Either the metadata records or this
// replica's leader epochs were lost, and both can be recovered from the store.
#include "base/log.h"
#include "storage/log/log_tiering.h"
#include "tiers/bucket/segment_objects.h"
#include "tiers/tiered_replica.h"

namespace moldau::tiers {

using runtime::task;

static constexpr int64_t gap_search_interval_us = 300'000'000;
static constexpr size_t max_recorded_per_batch = 100;

static int64_t count_offsets(const std::vector<OffsetRange>& ranges) {
  int64_t count = 0;
  for (const OffsetRange& range : ranges) count += range.to - range.from;
  return count;
}

task<log_result<>> TieredReplica::repair_gaps() {
  MOLDAU_CO_TRY(const RemoteLog* log, remote());
  if (log->gaps(view_.remote_range(), view_.history).empty()) co_return log_result<>{};
  MOLDAU_CO_CHECK(co_await services_.metadata.catch_up(partition_));
  MOLDAU_CO_CHECK(co_await refresh());
  MOLDAU_CO_TRY(log, remote());
  std::vector<OffsetRange> gaps = log->gaps(view_.remote_range(), view_.history);
  if (gaps.empty()) co_return log_result<>{};
  // Only a local record tells a follower which history is its own.
  if (!view_.is_leader && view_.local_start == view_.history.end) co_return log_result<>{};
  if (gaps != searched_gaps_ || context_.now_us() >= next_search_us_) {
    MOLDAU_CO_TRY(std::vector<RemoteSegment> segments,
                  co_await find_unrecorded_segments(services_, view_.topic, partition_, gaps.front().from));
    if (view_.is_leader) {
      MOLDAU_CO_CHECK(co_await record_segments(services_.metadata, std::move(segments), SegmentState::copied));
    } else if (!segments.empty() && segments.front().base_offset < gaps.back().to) {
      // A follower waits for the leader's records: without them, it could infer the epochs of a truncated history.
      co_return log_result<>{};
    }
    searched_gaps_ = std::move(gaps);
    next_search_us_ = context_.now_us() + gap_search_interval_us;
  }
  co_return co_await infer_lost_epochs();
}

task<log_result<std::vector<RemoteSegment>>> find_unrecorded_segments(TieringServices& services, std::string topic,
                                                                      PartitionId partition, Offset from) {
  const auto slot = co_await services.request_slots.acquire();
  objects::ObjectStore& store = *services.context.store;
  MOLDAU_CO_TRY(const objects::Listing listing,
                to_log_result(co_await store.list(partition_prefix(topic, partition), objects::ListDepth::recursive)));
  MOLDAU_CO_TRY(const RemoteLog* log, services.metadata.log_of(partition));
  MOLDAU_CO_TRY(std::vector<RemoteSegment> segments,
                co_await read_manifests(store, unrecorded_manifests(*log, listing.objects)));
  std::erase_if(segments, [&](const RemoteSegment& segment) {
    return segment.end_offset <= from || !has_all_objects(segment, listing.objects);
  });
  co_return segments;
}

task<log_result<>> record_segments(MetadataTopic& metadata, std::vector<RemoteSegment> segments, SegmentState state) {
  if (segments.empty()) co_return log_result<>{};
  log_warning("{}-{}: {} lacks the records of {} remote segments; writing them again from the manifests",
              segments.front().topic, segments.front().partition.index, remote_log_metadata_topic, segments.size());
  std::vector<MetadataTopic::Change> changes;
  for (size_t i = 0; i < segments.size(); ++i) {
    const auto segment = std::make_shared<const RemoteSegment>(std::move(segments[i]));
    changes.insert(changes.end(), {{segment, SegmentState::copy_started}, {segment, state}});
    if (i + 1 == segments.size() || changes.size() >= 2 * max_recorded_per_batch)
      MOLDAU_CO_CHECK(co_await metadata.publish(std::exchange(changes, {})));
  }
  co_return log_result<>{};
}

task<log_result<>> TieredReplica::infer_lost_epochs() {
  MOLDAU_CO_TRY(const RemoteLog* log, remote());
  const OffsetRange range = view_.remote_range();
  const LeaderEpoch last_epoch = view_.history.epochs.epoch_of(range.to).value_or(view_.leader_epoch);
  History inferred{log->infer_epochs(range, last_epoch), range.to};
  // If the records before the earliest epoch were never all uploaded, they were deleted on purpose, and a crash has
  // reverted the log start offset. Older segments must not bring back their epochs: the gap would then stay forever.
  const auto earliest = view_.history.epochs.earliest();
  for (const OffsetRange& gap : log->gaps(range, inferred))
    if (earliest && gap.to <= earliest->start_offset) (void)inferred.epochs.truncate_from_start(gap.to);
  if (count_offsets(log->gaps(range, inferred)) >= count_offsets(log->gaps(range, view_.history)))
    co_return log_result<>{};
  log_warning("{}-{}: the leader epochs below offset {} do not match the remote segments; taking them from those",
              view_.topic, partition_.index, range.to);
  MOLDAU_CO_CHECK(
      co_await context_.on_partition(partition_, [&](replicas::ReplicaShard&, replicas::Partition& partition) {
        if (partition.log().local_start_offset() != range.to)
          return runtime::ready(log_result<>(fail(interrupted_error())));
        return storage::LogTiering::replace_remote_epochs(partition.log(), inferred.epochs);
      }));
  co_return co_await refresh();
}

task<log_result<>> TieredReplica::check_for_gaps() {
  MOLDAU_CO_TRY(const RemoteLog* log, remote());
  const std::vector<OffsetRange> gaps = log->gaps(view_.remote_range(), view_.history);
  if (gaps.empty() || !view_.is_leader) co_return log_result<>{};
  co_return fail(storage::Error(
      protocol::ErrorCode::kafka_storage_error,
      fmt::format(
          "no remote segment is known for offsets {} to {}, so consumers cannot get past them. Run moldau tiers "
          "verify, and restore the missing objects; or give up all records before offset {} with DeleteRecords",
          gaps.front().from, gaps.front().to - 1, gaps.front().to)));
}

}  // namespace moldau::tiers
