#include "replicas/maintenance/maintenance.h"

#include <functional>

#include "base/log.h"
#include "replicas/apply_metadata.h"
#include "replicas/directories/directory_set.h"
#include "replicas/directories/unless_hung.h"
#include "replicas/maintenance/stray_logs.h"
#include "replicas/partition.h"
#include "replicas/sleep.h"

namespace moldau::replicas {

using runtime::task;

namespace {

constexpr int64_t deleted_files_interval_ms = 5'000;
constexpr int64_t flush_interval_ms = 1'000;
constexpr int64_t maintenance_retry_interval_ms = 5'000;
constexpr int64_t free_space_interval_ms = 1'000;
constexpr int64_t sleep_interval_ms = 1'000;
constexpr int64_t clock_interval_ms = 5'000;

bool any_log(const storage::Log&) { return true; }

template <class Work>
task<void> work_on(std::shared_ptr<storage::Log> log, Work work) {
  co_await work(*log);
}

// Calls `work` for each log on the shard that `needs_work`. Partitions may be opened and deleted concurrently.
template <class Filter, class Work>
task<void> for_each_log(ReplicaShard& shard, Filter needs_work, Work work) {
  std::vector<PartitionKey> keys;
  for (const auto& [key, partition] : shard.awake_partitions)
    if (std::invoke(needs_work, partition->log())) keys.push_back(key);
  for (const PartitionKey& key : keys) {
    const Partition* partition = shard.find_awake(key.topic_id, key.partition);
    if (partition == nullptr) continue;
    const std::shared_ptr<storage::Log> log = partition->shared_log();
    if (!log->is_offline() && !log->health()->is_hung())
      co_await wait_unless_hung(shard.held_up_work, log->health(), work_on(log, work));
    co_await runtime::yield();
  }
}

task<void> expire_producers(storage::Log& log) {
  constexpr size_t producers_per_slice = 1000;
  std::optional next = ProducerId(INT64_MIN);
  while ((next = log.expire_producers(*next, producers_per_slice))) co_await runtime::yield();
}

task<void> delete_old_segments(storage::Log& log) {
  const auto deleted = co_await log.delete_old_segments();
  if (!deleted)
    log_error("cannot delete old segments of {}-{}: {}", log.topic(), log.partition(), deleted.error().message);
}

task<void> flush_log(storage::Log& log) {
  const auto flushed = co_await log.flush();
  if (!flushed) log_error("cannot flush {}-{}: {}", log.topic(), log.partition(), flushed.error().message);
}

task<void> remove_deleted_segment_files(storage::Log& log, int64_t now_ms) {
  const auto removed = co_await log.remove_deleted_files(now_ms);
  if (!removed)
    log_warning("cannot remove deleted files of {}-{}: {}", log.topic(), log.partition(), removed.error().message);
}

}  // namespace

Maintenance::Maintenance(Replicas& replicas, ClockMonitor& clock)
    : replicas_(replicas), clock_monitor_(clock), work_(replicas.environment.shards(), [](const runtime::Shard&) {
        return std::make_unique<runtime::PeriodicWork>();
      }) {}

void Maintenance::start_partition_jobs(ReplicaShard& shard) {
  const metadata::LogDirsConfig& logs = replicas_.config.logs;
  runtime::PeriodicWork& work = work_.of(shard.shard);
  const auto now_ms = [this] { return replicas_.wall_clock_ms(); };
  work.every(logs.log_retention_check_interval_ms,
             [&shard] { return for_each_log(shard, any_log, delete_old_segments); });
  work.every(flush_interval_ms, [&shard, now_ms] {
    const auto is_due = [now_ms = now_ms()](const storage::Log& log) { return log.is_flush_due(now_ms); };
    return shard.uses_flush_ms ? for_each_log(shard, is_due, flush_log) : runtime::ready();
  });
  work.every(deleted_files_interval_ms, [&shard, now_ms] {
    return for_each_log(shard, &storage::Log::has_deleted_files,
                        [now_ms = now_ms()](storage::Log& log) { return remove_deleted_segment_files(log, now_ms); });
  });
  work.every(maintenance_retry_interval_ms, [&shard] { return retry_unopened_logs(shard); });
  work.every(maintenance_retry_interval_ms, [&shard] { return retry_failed_wakes(shard); });
  const int64_t idle_check_ms =
      shard.sleep_ms < 0 ? sleep_interval_ms : std::clamp<int64_t>(shard.sleep_ms, 50, sleep_interval_ms);
  work.every(idle_check_ms, [&shard, &work] { return put_idle_partitions_to_sleep(shard, work.stop_token()); });
  work.every(sleep_interval_ms, [&shard, &work] { return wake_due_partitions(shard, work.stop_token()); });
  work.every(logs.producer_id_expiration_check_interval_ms,
             [&shard] { return for_each_log(shard, any_log, expire_producers); });
}

void Maintenance::start_directory_jobs() {
  DirectorySet& directories = *replicas_.directories;
  runtime::PeriodicWork& work = work_.first();
  work.every(free_space_interval_ms, [&directories] { return directories.update_free_space(); });
  work.every(replicas_.config.replication.high_watermark_checkpoint_interval_ms,
             [this, &directories] { return directories.checkpoint_high_watermarks(replicas_); });
  work.every(replicas_.config.logs.log_flush_offset_checkpoint_interval_ms,
             [this, &directories] { return directories.checkpoint_recovery_points(replicas_); });
  work.every(deleted_files_interval_ms, [&directories] { return directories.remove_deleted_partitions(); });
  work.every(clock_interval_ms, [this] { return clock_monitor_.check(); });
  for (const auto& directory : directories.directories())
    if (!directory->pending_strays.empty())
      work.every(maintenance_retry_interval_ms,
                 [this, &directory] { return resolve_stray_logs(replicas_.first_shard(), *directory); });
}

task<void> Maintenance::start() {
  co_await replicas_.shards.on_all([this](ReplicaShard& shard) { start_partition_jobs(shard); });
  start_directory_jobs();
}

task<void> Maintenance::stop() {
  co_await work_.on_all([](runtime::PeriodicWork& work) { return work.stop(); });
}

}  // namespace moldau::replicas
