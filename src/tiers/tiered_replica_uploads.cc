// Uploads. A segment is announced before its first byte is written, so that no object exists without a record, and
// counts only once its manifest is in the store.
#include "base/log.h"
#include "storage/log/log_tiering.h"
#include "storage/segment/segment_verification.h"
#include "tiers/bucket/segment_objects.h"
#include "tiers/tiered_replica.h"

namespace moldau::tiers {

using replicas::Partition;
using replicas::ReplicaShard;
using runtime::task;
using storage::SegmentUpload;

static constexpr size_t max_concurrent_uploads = 4;

struct TieredReplica::Upload {
  OffsetRange offsets;
  RemoteSegmentPtr segment;  // null until the upload may have been announced
  log_result<> outcome;
};

// `verified` is the segment of the previous call, if there was one. Fails if a repair has replaced it since.
static task<log_result<SegmentUpload>> prepare_as_leader(const replicas::Replicas& replicas, Partition& partition,
                                                         LeaderEpoch epoch, OffsetRange offsets,
                                                         std::optional<std::weak_ptr<storage::Segment>>& verified) {
  storage::Log& log = partition.log();
  const std::vector<storage::SegmentPtr> segments = log.segments_between(offsets.from, offsets.from + 1);
  if (!partition.is_leader_in(epoch) || segments.empty() || segments.front()->base_offset() != offsets.from ||
      (verified && verified->lock() != segments.front()))
    co_return fail(interrupted_error());
  verified = segments.front();
  const storage::SegmentVerificationOptions options{
      .is_low_priority = true, .should_stop = [&] { return replicas.is_stopping || !partition.is_leader_in(epoch); }};
  co_return co_await storage::LogTiering::prepare_upload(log, segments.front(), options);
}

task<log_result<>> TieredReplica::copy_segment(Upload& upload) {
  const auto slot = co_await services_.upload_slots.acquire();
  MOLDAU_CO_CHECK(co_await services_.ownership.check_for_writing());
  std::optional<std::weak_ptr<storage::Segment>> verified;
  const auto prepare = [&, epoch = view_.leader_epoch](ReplicaShard& shard, Partition& partition) {
    return prepare_as_leader(shard.replicas, partition, epoch, upload.offsets, verified);
  };
  MOLDAU_CO_TRY(const SegmentUpload prepared, co_await context_.on_partition(partition_, prepare));
  if (!prepared.epochs.latest())
    co_return fail(storage::Error(
        protocol::ErrorCode::invalid_record,
        fmt::format("the records below offset {} predate leader epochs (Kafka 0.11) and cannot be tiered; delete them",
                    prepared.end_offset)));
  if (!co_await context_.throttle(context_.copy_throttle, prepared.size_bytes)) co_return fail(interrupted_error());
  const Uuid id = runtime::random_uuid(context_.environment());
  upload.segment = std::make_shared<const RemoteSegment>(
      RemoteSegment{.topic = view_.topic,
                    .partition = partition_,
                    .id = id,
                    .base_offset = prepared.base_offset,
                    .end_offset = prepared.end_offset,
                    .broker_id = context_.node_id(),
                    .max_timestamp_ms = prepared.max_timestamp_ms,
                    .event_timestamp_ms = context_.replicas.wall_clock_ms(),
                    .epochs = prepared.epochs,
                    .size_bytes = prepared.size_bytes,
                    .is_transaction_index_empty = prepared.indexes.transaction_index.empty()});
  const std::vector<RemoteSegmentPtr> announced{upload.segment};
  MOLDAU_CO_CHECK(co_await services_.metadata.publish(announced, SegmentState::copy_started));
  MOLDAU_CO_CHECK(to_log_result(co_await put_segment(*context_.store, *upload.segment, prepared)));
  // The store has read the file again, perhaps minutes later, and every replica will drop its copy for that one.
  MOLDAU_CO_CHECK(co_await context_.on_partition(partition_, prepare));
  co_return log_result<>{};
}

task<void> TieredReplica::run_upload(Upload& upload) { upload.outcome = co_await copy_segment(upload); }

task<log_result<>> TieredReplica::upload_segments() {
  if (!view_.is_leader || context_.config.is_read_only) co_return log_result<>{};
  MOLDAU_CO_TRY(const RemoteLog* log, remote());
  const std::vector<LocalSegment> due = plan_uploads(view_, *log);
  if (due.empty()) co_return log_result<>{};
  // After a failure, one segment is enough to find out whether the store works again.
  const size_t count = subjects_.contains(subject("uploading")) ? 1 : std::min(due.size(), max_concurrent_uploads);
  std::vector<Upload> uploads(count);
  runtime::Scope running;
  for (size_t i = 0; i < count; ++i) {
    uploads[i].offsets = due[i].offsets;
    running.spawn(run_upload(uploads[i]));
  }
  co_await running.join();

  // A follower may have truncated the files while they were being read.
  log_result<> outcome = co_await context_.on_partition(partition_, [this](ReplicaShard&, Partition& partition) {
    const bool is_unchanged = partition.is_leader_in(view_.leader_epoch);
    return runtime::ready(is_unchanged ? log_result<>{} : fail(interrupted_error()));
  });
  // Apache Kafka continues after the highest copied offset, so no segment may count before its predecessor does.
  std::vector<RemoteSegmentPtr> copied;
  std::vector<RemoteSegmentPtr> abandoned;
  for (const Upload& upload : uploads) {
    if (outcome) outcome = upload.outcome;
    if (upload.segment != nullptr) (outcome ? copied : abandoned).push_back(upload.segment);
  }
  const log_result<> published = co_await services_.metadata.publish(copied, SegmentState::copied);
  // A new leader may be recording the abandoned segments from their manifests, so then they are left to it.
  if (!abandoned.empty() && !context_.stop.is_stopping()) (void)co_await delete_abandoned_uploads(std::move(abandoned));
  MOLDAU_CO_CHECK(log_result<>(published));
  for (const RemoteSegmentPtr& segment : copied)
    log_info("{}-{}: uploaded offsets {} to {} ({} bytes) as remote segment {}", view_.topic, partition_.index,
             segment->base_offset, segment->end_offset - 1, segment->size_bytes, segment->id);
  if (outcome) has_more_work_ = true;
  if (!outcome && outcome.error().code != interrupted_error().code)
    outcome.error().message += ". Local segments are kept until they are uploaded, so the disk will fill up";
  co_return outcome;
}

}  // namespace moldau::tiers
