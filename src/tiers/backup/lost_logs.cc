#include "tiers/backup/lost_logs.h"

#include "base/human_readable.h"
#include "base/log.h"
#include "replicas/apply_metadata.h"
#include "replicas/remote_tier.h"
#include "replicas/sleep.h"
#include "runtime/slices.h"
#include "storage/log/log_integrity.h"
#include "tiers/points/copy_plan.h"
#include "tiers/replica_view.h"

namespace moldau::tiers {

using replicas::Partition;
using replicas::ReplicaShard;
using runtime::task;

struct LostLogs::Recovery {
  PartitionId partition;
  LeaderEpoch epoch;
  int64_t since_us = 0;
  bool has_restored = false;  // records were taken from the store
  std::vector<ProducerId> committing;
  // The log, as of look_at_log():
  std::string topic;
  bool is_asleep = false;  // then only `is_backed_up` is known
  History history;         // without epochs that have no records
  Offset log_start;
  bool is_tiered = false;
  bool is_backed_up = false;
  bool may_lack_tombstones = false;

  [[nodiscard]] bool is_empty() const { return log_start == history.end; }
  // Whether the log has records that were written after any of this epoch.
  [[nodiscard]] bool is_newer_than(LeaderEpoch other) const {
    return !is_empty() && history.epochs.latest() && history.epochs.latest()->epoch > other;
  }
};

task<log_result<LostLogs::PointPtr>> LostLogs::load_newest() {
  const metadata::MetadataImagePtr image = context_.image();
  const metadata::Topic* const topic = image->find_topic(remote_log_metadata_topic);
  if (topic == nullptr) co_return std::make_shared<const LoadedPoint>();
  MOLDAU_CO_TRY(std::vector<PointName> names, co_await list_points(*context_.retrying_store));
  std::erase_if(names, [&](const PointName& name) { return name.history != topic->id; });
  for (const PointName& name : names)
    if (name.is_complete) complete_point_ms_ = name.time_ms;
  for (; !names.empty(); names.pop_back()) {
    if (loaded_ && *loaded_ != nullptr && (*loaded_)->point.name == names.back()) co_return *loaded_;
    auto point = co_await load_point(context_.environment(), *context_.retrying_store, names.back());
    if (point) co_return std::make_shared<const LoadedPoint>(std::move(*point));
    if (!is_lost_object(point.error())) co_return fail(std::move(point.error()));
  }
  co_return std::make_shared<const LoadedPoint>();
}

task<void> LostLogs::load() {
  is_loading_ = true;
  const int64_t started_us = context_.now_us();
  if (!failing_since_us_) failing_since_us_ = started_us;
  loaded_ = co_await load_newest();
  if (loaded_) failing_since_us_.reset();
  loaded_us_ = started_us;
  is_loading_ = false;
  load_ended_.notify_all();
}

task<log_result<LostLogs::PointPtr>> LostLogs::newest_point(int64_t since_us, int64_t deadline_us) {
  while (!context_.stop.is_stopping() && (!loaded_us_ || *loaded_us_ < since_us)) {
    if (context_.now_us() >= deadline_us)
      co_return fail(
          storage::Error(protocol::ErrorCode::kafka_storage_error,
                         loaded_ ? context_.store->location() + " does not respond" : loaded_.error().message));
    if (!is_loading_) tasks_.spawn(load());
    if (is_loading_) (void)co_await load_ended_.wait_until(deadline_us);
  }
  if (context_.stop.is_stopping()) co_return fail(interrupted_error());
  co_return loaded_;
}

void LostLogs::release_memory() {
  constexpr int64_t cache_lifetime_us = 60'000'000;
  if (tasks_.running() > 0 || !loaded_us_ || context_.now_us() - *loaded_us_ < cache_lifetime_us) return;
  loaded_ = nullptr;
  loaded_us_ = failing_since_us_ = std::nullopt;
}

static task<void> expect_backed_up_records(ReplicaShard& shard, const Table& table) {
  runtime::Slices slices(256);
  for (const auto& [id, backup] : table.partitions) {
    if (Partition* partition = shard.find(id.topic_id, id.index)) partition->expect_records_below(backup->end);
    co_await slices.next();
  }
}

task<int64_t> LostLogs::compare_with_backup() {
  constexpr int64_t max_wait_us = 5'000'000;
  const log_result<PointPtr> newest = co_await newest_point(context_.now_us(), context_.now_us() + max_wait_us);
  if (!newest) {
    log_warning("cannot compare the logs with the backup: {}", newest.error().message);
    co_return 0;
  }
  co_await context_.replicas.shards.on_all(
      [&table = (*newest)->table](ReplicaShard& shard) { return expect_backed_up_records(shard, table); });
  co_return (*newest)->point.next_producer_id;
}

void LostLogs::start(PartitionId partition, LeaderEpoch epoch) {
  if (!context_.stop.is_stopping()) tasks_.spawn(recover(partition, epoch));
}

task<void> LostLogs::stop() {
  load_ended_.notify_all();
  return tasks_.join();
}

task<log_result<>> LostLogs::look_at_log(Recovery& recovery) {
  const auto look = [&recovery](ReplicaShard& shard, Partition& partition) {
    if (!partition.is_leader_in(recovery.epoch) || !partition.awaits_remote_history())
      return runtime::ready(log_result<>(fail(interrupted_error())));
    recovery.topic = partition.topic();
    recovery.is_asleep = partition.is_asleep();
    recovery.is_backed_up = partition.is_backed_up() && shard.leadership.remote_tier->has_backup();
    if (recovery.is_asleep) return runtime::ready(log_result<>{});
    const storage::Log& log = partition.log();
    const bool is_intact = !log.corruption().needs_truncation();  // otherwise its epochs may be wrong
    recovery.history = history_of(log);
    (void)recovery.history.epochs.truncate_from_end(log.log_end_offset());
    recovery.log_start = log.log_start_offset();
    recovery.is_tiered = is_intact && log.config().is_tiered;
    recovery.is_backed_up = is_intact && recovery.is_backed_up;
    recovery.may_lack_tombstones = log.config().is_compacted && !storage::LogIntegrity::was_recently_caught_up(log);
    return runtime::ready(log_result<>{});
  };
  return context_.on_partition(recovery.partition, look, Context::IfAsleep::run);
}

// Returns true if the summary shows that the log has all records of the point, and the leader has resumed.
static task<log_result<bool>> resume_or_wake(ReplicaShard& shard, Partition& partition, LeaderEpoch epoch,
                                             const PartitionBackup& backup) {
  if (partition.is_asleep() && continues(partition.summary(), backup)) {
    co_await replicas::resume_leader(shard, partition, epoch);
    co_return true;
  }
  protocol::ErrorCode error = protocol::ErrorCode::kafka_storage_error;
  if (!partition.is_asleep() || replicas::has_room_for_maintenance(shard))
    error = co_await replicas::wake(shard, partition.shared_from_this(), replicas::WakeReason::maintenance);
  if (error != protocol::ErrorCode::none) co_return fail(storage::Error(error, "its log cannot be opened yet"));
  co_return false;
}

// Uploads run side by side, so one may have ended although its predecessor has not. It would leave a gap in the log.
static void drop_overtaking_uploads(std::vector<RemoteSegment>& unrecorded, const RemoteLog& known, Offset end) {
  for (const auto& [id, entry] : known.entries())
    if (entry.state == SegmentState::copied) end = std::max(end, entry.segment->end_offset);
  std::ranges::sort(unrecorded, {}, &RemoteSegment::base_offset);
  for (auto segment = unrecorded.begin(); segment != unrecorded.end();) {
    const bool was_announced = known.entries().contains(segment->id);
    if (was_announced && end > Offset(0) && segment->base_offset > end)
      segment = unrecorded.erase(segment);
    else
      end = std::max(end, segment++->end_offset);
  }
}

// Segments can be newer than the newest point. A log that has records does not wait for __remote_log_metadata unless it
// is known to lack some.
task<log_result<>> LostLogs::continue_after_segments(Recovery& recovery, const PartitionBackup& backup) {
  const PartitionId id = recovery.partition;
  if (recovery.is_empty() || backup.segments_end() > recovery.history.end) {
    MOLDAU_CO_CHECK(co_await services_.metadata.catch_up(id));
    // The metadata records may have been on the same disk.
    MOLDAU_CO_TRY(std::vector<RemoteSegment> unrecorded,
                  co_await find_unrecorded_segments(services_, recovery.topic, id, recovery.history.end));
    MOLDAU_CO_TRY(const RemoteLog* known, services_.metadata.log_of(id));
    drop_overtaking_uploads(unrecorded, *known, recovery.history.end);
    MOLDAU_CO_CHECK(co_await record_segments(services_.metadata, std::move(unrecorded), SegmentState::copied));
  }
  log_result<const RemoteLog*> log = services_.metadata.log_of(id);
  if (!log) co_return log_result<>{};
  const History backed_up{backup.history().epochs, Offset(INT64_MAX)};
  std::vector<RemoteSegmentPtr> segments = (*log)->ending_from(recovery.history.end + 1);
  std::erase_if(segments, [&](const RemoteSegmentPtr& segment) {
    const bool is_abandoned = !backup.epochs.empty() && segment->last_epoch() <= backup.epochs.back().epoch &&
                              matching_end(*segment, backed_up) < segment->end_offset;
    return is_abandoned || segment->last_epoch() >= recovery.epoch || recovery.is_newer_than(segment->last_epoch());
  });
  if (segments.empty()) co_return log_result<>{};
  const RemoteSegmentPtr newest = std::ranges::max(segments, {}, [](const RemoteSegmentPtr& segment) {
    return std::pair(segment->last_epoch(), segment->end_offset);
  });
  const Offset log_start = std::max(recovery.log_start, std::min(backup.log_start, newest->end_offset - 1));
  MOLDAU_CO_TRY(storage::RemotePrefix prefix, co_await get_prefix_after(*context_.store, *newest, log_start));
  MOLDAU_CO_TRY(const RemoteLog* remote, services_.metadata.log_of(id));
  const std::vector<Span> spans = remote->spans({log_start, prefix.end}, {prefix.epochs, prefix.end});
  if (spans.empty()) co_return fail(interrupted_error());
  prefix.log_start = std::max(spans.front().from, prefix.epochs.earliest()->start_offset);
  log_warning(
      "{}-{}: the local log ends at offset {}, but remote storage has later records; continuing after offset {}",
      recovery.topic, id.index, recovery.history.end, prefix.end - 1);
  recovery.has_restored = true;
  MOLDAU_CO_CHECK(co_await context_.on_partition(
      id, [&](ReplicaShard&, Partition& partition) { return partition.restart_after(prefix, recovery.epoch); }));
  co_return co_await look_at_log(recovery);
}

static task<log_result<>> append_lost_batches(Context& context, PartitionId id, LeaderEpoch epoch, Bytes batches) {
  if (!co_await context.throttle(context.fetch_throttle, batches.size())) co_return fail(interrupted_error());
  co_return co_await context.on_partition(
      id, [&](ReplicaShard&, Partition& partition) { return partition.append_restored(batches, epoch); });
}

// The point's records were committed, so they also replace those of the log that differ.
task<log_result<>> LostLogs::append_from_point(Recovery& recovery, const LoadedPoint& point) {
  const PartitionId id = recovery.partition;
  const PartitionBackup& backup = point.table.find(id);
  const History stored = backup.history();
  const Offset compared_start = comparable_start(recovery.history, std::max(recovery.log_start, backup.log_start));
  Offset from = common_end(recovery.history, stored, compared_start);
  if (from >= backup.end && backup.end <= recovery.history.end) co_return log_result<>{};
  // If all records were deleted, the point knows only the epoch at its end.
  const Offset last = std::max(backup.end - 1, backup.log_start);
  if (recovery.is_newer_than(stored.epochs.epoch_of(last).value_or(no_leader_epoch))) co_return log_result<>{};
  log_warning(
      "{}-{}: the local log ends at offset {}, but the restore point of {} has records up to offset {}; copying them",
      recovery.topic, id.index, recovery.history.end, format_timestamp(point.point.name.time_ms), backup.end - 1);
  const bool starts_over = recovery.may_lack_tombstones || from > recovery.history.end;
  if (starts_over) from = std::max(recovery.log_start, backup.log_start);
  recovery.has_restored = true;
  recovery.may_lack_tombstones = false;
  const storage::RemotePrefix nothing{from, from};
  MOLDAU_CO_CHECK(co_await context_.on_partition(id, [&](ReplicaShard&, Partition& partition) {
    return starts_over ? partition.restart_after(nothing, recovery.epoch)
                       : partition.truncate_for_restore(from, recovery.epoch);
  }));
  MOLDAU_CO_CHECK(co_await look_at_log(recovery));
  // A truncation below the local start offset has emptied the log.
  if (recovery.is_tiered && recovery.history.end < from) {
    MOLDAU_CO_CHECK(co_await continue_after_segments(recovery, backup));
    co_return co_await append_from_point(recovery, point);
  }
  const auto slot = co_await download_slots_.acquire();
  BackupReader reader(context_.environment(), *context_.retrying_store, point);
  const log_result<> copied = co_await reader.read(recovery.topic, id, from, [&](Bytes batches) {
    return append_lost_batches(context_, id, recovery.epoch, std::move(batches));
  });
  if (copied) recovery.committing = backup.committing;
  if (copied || !is_lost_object(copied.error())) co_return copied;
  context_.problems.report_briefly(
      fmt::format("recovering the backup of {}-{}", recovery.topic, id.index),
      fmt::format("{}. The partition continues without the later records", copied.error().message));
  co_return log_result<>{};
}

static task<log_result<>> finish_recovery(ReplicaShard& shard, Partition& partition, LeaderEpoch epoch,
                                          bool has_restored, std::vector<ProducerId> committing) {
  if (has_restored) MOLDAU_CO_CHECK(co_await partition.end_restored_transactions(std::move(committing), epoch));
  co_await replicas::resume_leader(shard, partition, epoch);
  co_return log_result<>{};
}

// A store that is down does not keep the partition offline for long, because the points keep the records either way. An
// empty tiered log is the exception: its new records would hide all remote segments.
task<log_result<>> LostLogs::attempt(Recovery& recovery) {
  constexpr int64_t max_wait_us = 15'000'000;
  PointPtr point = std::make_shared<const LoadedPoint>();
  if (recovery.is_backed_up) {
    const bool must_wait = recovery.has_restored || (recovery.is_tiered && recovery.is_empty());
    const int64_t now_us = context_.now_us();
    const int64_t deadline_us =
        (must_wait ? now_us : std::min(recovery.since_us, failing_since_us_.value_or(now_us))) + max_wait_us;
    log_result<PointPtr> newest = co_await newest_point(now_us, deadline_us);
    if (newest)
      point = std::move(*newest);
    else if (must_wait || context_.stop.is_stopping() || context_.now_us() < deadline_us)
      co_return fail(std::move(newest.error()));
    else
      context_.problems.report_briefly(
          "comparing logs with the backup",
          fmt::format("{}. {}-{} and perhaps other partitions continue, although the backup may have records that they "
                      "have lost. moldau restore --topic gets those back",
                      newest.error().message, recovery.topic, recovery.partition.index));
  }
  if (recovery.is_asleep) {
    const auto try_to_resume = [&](ReplicaShard& shard, Partition& partition) {
      return resume_or_wake(shard, partition, recovery.epoch, point->table.find(recovery.partition));
    };
    MOLDAU_CO_TRY(const bool has_resumed,
                  co_await context_.on_partition(recovery.partition, try_to_resume, Context::IfAsleep::run));
    if (has_resumed) co_return log_result<>{};
    MOLDAU_CO_CHECK(co_await look_at_log(recovery));
    if (!recovery.is_backed_up) point = std::make_shared<const LoadedPoint>();
  }
  if (recovery.is_tiered)
    MOLDAU_CO_CHECK(co_await continue_after_segments(recovery, point->table.find(recovery.partition)));
  MOLDAU_CO_CHECK(co_await append_from_point(recovery, *point));
  co_return co_await context_.on_partition(recovery.partition, [&](ReplicaShard& shard, Partition& partition) {
    return finish_recovery(shard, partition, recovery.epoch, recovery.has_restored, recovery.committing);
  });
}

task<void> LostLogs::recover(PartitionId partition, LeaderEpoch epoch) {
  constexpr int64_t backoff_ms = 500;
  Recovery recovery{.partition = partition, .epoch = epoch, .since_us = context_.now_us()};
  const auto subject = [&] { return fmt::format("recovering the lost log of {}-{}", recovery.topic, partition.index); };
  while (!context_.stop.is_stopping()) {
    if (!co_await look_at_log(recovery)) break;
    log_result<> outcome = co_await attempt(recovery);
    if (outcome) break;
    if (recovery.has_restored)
      outcome.error().message +=
          ". To go on without the rest of the records, set moldau.backup.enable=false for a moment";
    context_.problems.update(subject(), outcome);
    co_await context_.stop.sleep_ms(backoff_ms);
  }
  context_.problems.clear(subject());
}

}  // namespace moldau::tiers
