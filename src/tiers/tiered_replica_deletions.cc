// Retention, and the deletion of remote segments, local segments and orphaned objects.
#include "base/log.h"
#include "runtime/slices.h"
#include "storage/log/log_tiering.h"
#include "tiers/bucket/segment_objects.h"
#include "tiers/housekeeper.h"
#include "tiers/tiered_replica.h"

namespace moldau::tiers {

using replicas::Partition;
using replicas::ReplicaShard;
using runtime::task;

namespace {

constexpr size_t max_deletions_per_round = 100;
constexpr int max_verifications_per_round = 4;
constexpr int64_t follower_wait_us = 5'000'000;

// Waits a little for the followers, so that a new leader will not offer records whose objects are gone.
task<log_result<>> advance_log_start(Partition& partition, LeaderEpoch epoch, Offset offset) {
  if (!partition.is_leader_in(epoch)) co_return fail(interrupted_error());
  MOLDAU_CO_CHECK(co_await partition.delete_records_before(offset));
  (void)co_await partition.wait_for_low_watermark(offset, runtime::Shard::current().now_us() + follower_wait_us);
  co_return log_result<>{};
}

task<log_result<>> throttle_verification(Context& context, uint64_t size_bytes) {
  if (!co_await context.throttle(context.fetch_throttle, size_bytes)) co_return fail(interrupted_error());
  co_return log_result<>{};
}

}  // namespace

task<log_result<>> TieredReplica::apply_retention() {
  if (!view_.is_leader) co_return log_result<>{};
  MOLDAU_CO_TRY(const RemoteLog* log, remote());
  const Offset start = plan_log_start(view_, *log);
  if (start <= view_.log_start) co_return log_result<>{};
  MOLDAU_CO_CHECK(co_await confirm_leadership());
  log_info("{}-{}: advancing the log start offset to {} to enforce retention.ms {} and retention.bytes {}", view_.topic,
           partition_.index, start, view_.policy.retention_ms, view_.policy.retention_bytes);
  MOLDAU_CO_CHECK(co_await context_.on_partition(partition_, [this, start](ReplicaShard&, Partition& partition) {
    return advance_log_start(partition, view_.leader_epoch, start);
  }));
  co_return co_await refresh();
}

// The backup coordinator deletes the objects, once no restore point needs them.
task<log_result<>> TieredReplica::delete_remote_segments() {
  if (!view_.is_leader || context_.config.is_read_only) co_return log_result<>{};
  MOLDAU_CO_TRY(const RemoteLog* log, remote());
  std::vector<RemoteSegmentPtr> segments = plan_deletions(view_, *log);
  if (segments.empty()) co_return log_result<>{};
  const bool has_more = segments.size() > max_deletions_per_round;
  if (has_more) segments.resize(max_deletions_per_round);
  MOLDAU_CO_CHECK(co_await mark_deleted(segments));
  has_more_work_ = has_more_work_ || has_more;
  co_return log_result<>{};
}

task<log_result<>> TieredReplica::mark_deleted(std::vector<RemoteSegmentPtr> segments) {
  const auto slot = co_await services_.request_slots.acquire();
  MOLDAU_CO_CHECK(co_await confirm_leadership());
  // Tiering may have been switched on again in the meantime.
  const bool was_tiered = view_.policy.is_tiered;
  MOLDAU_CO_CHECK(co_await context_.on_partition(partition_, [was_tiered](ReplicaShard&, Partition& partition) {
    return runtime::ready(partition.log().config().is_tiered == was_tiered ? log_result<>{}
                                                                           : fail(interrupted_error()));
  }));
  co_return co_await services_.metadata.publish(segments, SegmentState::deletion_started);
}

// They were never recorded as copied, so no restore point has them.
task<log_result<>> TieredReplica::delete_abandoned_uploads(std::vector<RemoteSegmentPtr> segments) {
  MOLDAU_CO_CHECK(co_await services_.ownership.check_for_deleting());
  MOLDAU_CO_CHECK(co_await mark_deleted(segments));
  co_return co_await remove_marked_segments(context_, services_.metadata, std::move(segments));
}

task<log_result<>> TieredReplica::delete_local_segments() {
  if (!view_.policy.is_tiered || context_.config.is_read_only) co_return log_result<>{};
  // A follower uploads no replacement, so it has to look at the objects again.
  if (Catalog* catalog = services_.metadata.catalog_of(partition_); catalog != nullptr && !view_.is_leader)
    catalog->unmark_missing(partition_);
  MOLDAU_CO_TRY(const RemoteLog* log, remote());
  const std::vector<Span> spans = log->whole_spans(view_.local_start, view_.history);
  // The leader of a schedule topic keeps the records that wait for their delivery time.
  const Offset limit = std::min(
      {local_retention_start_, view_.last_stable, view_.is_leader ? view_.retention_limit : view_.last_stable});
  const auto boundary_below = [&](Offset offset) {
    Offset boundary = view_.local_start;
    for (const LocalSegment& segment : view_.segments)
      if (segment.offsets.from <= std::min(offset, limit)) boundary = std::max(boundary, segment.offsets.from);
    return boundary;
  };
  const Offset wanted = boundary_below(spans.empty() ? view_.local_start : spans.back().to);
  if (wanted <= view_.local_start) co_return log_result<>{};

  const auto slot = co_await services_.verification_slots.acquire();
  // A cluster that was restored from this store may delete the objects.
  MOLDAU_CO_CHECK(co_await services_.ownership.check_for_writing());
  // The records say what was uploaded, but not that it is intact, nor that this broker can reach it: a directory may
  // not be shared.
  Offset reachable = view_.local_start;
  log_result<> outcome;
  for (auto span = spans.begin(); outcome && reachable < wanted; ++span) {
    // A backlog frees the disk step by step, and does not keep the uploads waiting.
    if (span - spans.begin() >= max_verifications_per_round && boundary_below(reachable) > view_.local_start) {
      has_more_work_ = true;
      break;
    }
    const log_result<> checked =
        co_await read_segment(context_.environment(), *context_.store, *span->segment,
                              [this](const Bytes& block) { return throttle_verification(context_, block.size()); });
    if (checked) {
      reachable = span->to;
      continue;
    }
    outcome = checked;
    const bool is_missing = is_not_found(outcome.error());
    if (!is_missing && outcome.error().code != protocol::ErrorCode::corrupt_message) continue;
    outcome.error().message += "; the local segments are kept";
    if (is_missing) outcome.error().message += ". Check that all brokers use the same store";
    // The corruption may have happened in transit, so a segment that consumers need must stay readable.
    const bool is_replaceable = is_missing || span->segment->base_offset >= view_.local_start;
    Catalog* const catalog = services_.metadata.catalog_of(partition_);
    if (catalog != nullptr && view_.is_leader && is_replaceable) catalog->mark_missing(*span->segment);
  }
  MOLDAU_CO_CHECK(co_await context_.on_partition(
      partition_, [this, offset = boundary_below(reachable)](ReplicaShard&, Partition& partition) {
        const LeaderEpoch last_epoch = view_.history.epochs.epoch_of(offset - 1).value_or(no_leader_epoch);
        return storage::LogTiering::delete_local_segments(partition.log(), {view_.local_start, offset, last_epoch});
      }));
  co_return outcome;
}

task<log_result<>> TieredReplica::sweep_orphans() {
  if (!view_.is_leader || !view_.policy.is_tiered || context_.config.is_read_only) co_return log_result<>{};
  const int64_t interval_us = context_.options.sweep_interval_ms * 1000;
  // The first sweep comes early, because a broker may not lead for a whole interval.
  if (!next_sweep_us_)
    next_sweep_us_ = context_.now_us() +
                     static_cast<int64_t>(context_.environment().random() % static_cast<uint64_t>(interval_us / 4));
  if (context_.now_us() < *next_sweep_us_) co_return log_result<>{};
  const auto slot = co_await services_.request_slots.acquire();
  MOLDAU_CO_TRY(objects::Listing listing,
                to_log_result(co_await context_.store->list(partition_prefix(view_.topic, partition_),
                                                            objects::ListDepth::recursive)));
  MOLDAU_CO_CHECK(co_await services_.metadata.catch_up(partition_));
  std::vector<objects::ObjectInfo> suspects;
  runtime::Slices slices;
  for (objects::ObjectInfo& object : listing.objects) {
    MOLDAU_CO_TRY(const RemoteLog* current, remote());
    const auto name = parse_object_key(object.key);
    if (name && (!current->entries().contains(name->segment_id) || current->unreadable().contains(name->segment_id)))
      suspects.push_back(std::move(object));
    co_await slices.next();
  }
  MOLDAU_CO_TRY(const RemoteLog* before, remote());
  MOLDAU_CO_TRY(std::vector<RemoteSegment> unrecorded,
                co_await read_manifests(*context_.store, unrecorded_manifests(*before, suspects)));
  MOLDAU_CO_TRY(const RemoteLog* log, remote());
  std::vector<std::string> keys = plan_sweep(view_, *log, suspects, unrecorded);
  if (!keys.empty()) MOLDAU_CO_CHECK(co_await confirm_leadership());
  // A restore point may need a complete segment, although its record is lost or belongs to another history.
  std::erase_if(unrecorded, [&keys](const RemoteSegment& segment) {
    return std::erase_if(keys,
                         [&](const std::string& key) { return parse_object_key(key)->segment_id == segment.id; }) == 0;
  });
  MOLDAU_CO_CHECK(co_await record_segments(services_.metadata, std::move(unrecorded), SegmentState::deletion_started));
  for (const std::string& key : keys) {
    MOLDAU_CO_CHECK(co_await services_.ownership.check_for_deleting());
    MOLDAU_CO_CHECK(to_log_result(co_await context_.store->remove(key)));
    log_info("{}-{}: deleted the orphaned object {}", view_.topic, partition_.index, key);
  }
  next_sweep_us_ = context_.now_us() + interval_us;
  co_return log_result<>{};
}

}  // namespace moldau::tiers
