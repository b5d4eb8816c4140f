#include "replicas/sleep.h"

#include "base/log.h"
#include "protocol/topic_name.h"
#include "replicas/apply_metadata.h"
#include "replicas/directories/directory_set.h"
#include "replicas/directories/unless_hung.h"
#include "replicas/replicas.h"
#include "replicas/topic_settings.h"
#include "storage/log/log_integrity.h"
#include "storage/log/log_sleep.h"

namespace moldau::replicas {

using protocol::ErrorCode;
using runtime::task;

// Without directory assignments, a replica that is found corrupt on waking could not be withdrawn.
bool may_sleep(const ReplicaShard& shard, std::string_view topic, const metadata::TopicConfig& config) {
  return shard.sleep_ms >= 0 && shard.image->metadata_version().has_directory_assignment() &&
         !protocol::is_internal_topic(topic) && topic != protocol::remote_log_metadata_topic &&
         topic != protocol::schedule_state_topic && !config.remote_storage_enable && !config.is_schedule() &&
         config.restore_point.empty();
}

void schedule_work(ReplicaShard& shard, Partition& partition, int64_t due_ms) {
  if (partition.due_ms != INT64_MAX) shard.due_partitions.erase(&partition);
  partition.due_ms = due_ms;
  if (partition.due_ms != INT64_MAX) shard.due_partitions.insert(&partition);
}

std::vector<std::pair<PartitionKey, Offset>> awake_leaders(const ReplicaShard& shard) {
  std::vector<std::pair<PartitionKey, Offset>> leaders;
  for (const auto& [key, partition] : shard.awake_partitions)
    if (partition->is_leader()) leaders.emplace_back(key, partition->opened_end_offset());
  return leaders;
}

task<std::vector<std::pair<PartitionKey, Offset>>> recently_written_sleepers(const ReplicaShard& shard,
                                                                             int64_t within_ms, size_t max_count) {
  const int64_t since_ms = std::max<int64_t>(shard.replicas.environment.wall_clock_ms() - within_ms, 0);
  std::multimap<int64_t, std::pair<PartitionKey, Offset>> by_time;
  const auto visit = [&](const metadata::Topic&, const metadata::Partition&, const Partition& partition) {
    if (!partition.is_asleep() || !partition.is_leader() || partition.summary().written_ms < since_ms) return;
    by_time.emplace(partition.summary().written_ms, std::pair(partition.key(), partition.log_end_offset()));
    if (by_time.size() > max_count) by_time.erase(by_time.begin());
  };
  co_await shard.visit_partitions(shard.image, visit);
  std::vector<std::pair<PartitionKey, Offset>> newest;
  for (const auto& [time_ms, partition] : by_time) newest.push_back(partition);
  co_return newest;
}

// Hashing does not spread the partitions quite evenly.
static size_t max_open_logs(const ReplicaShard& shard) {
  return shard.replicas.environment.memory_plan().max_open_logs / shard.replicas.shards.size() * 5 / 4;
}

// Partitions then sleep sooner, and the rest of the limit is left to clients. Maintenance has a reserve on top of it.
static bool is_crowded(const ReplicaShard& shard) {
  return shard.awake_partitions.size() >= max_open_logs(shard) * 3 / 4;
}

static int64_t idle_time_ms(const ReplicaShard& shard) {
  return is_crowded(shard) ? std::min<int64_t>(shard.sleep_ms, 100) : shard.sleep_ms;
}

static bool has_reserve(const ReplicaShard& shard) { return shard.reserve_logs.size() < max_open_logs(shard) / 16; }

bool has_room_for_maintenance(const ReplicaShard& shard) { return !is_crowded(shard) || has_reserve(shard); }

bool refuses_to_wake(const ReplicaShard& shard) {
  return shard.refused_wake_ms && shard.shard.now_ms() - *shard.refused_wake_ms < 10'000;
}

// --- waking ---

static task<ErrorCode> open_sleeping_log(ReplicaShard& shard, const std::shared_ptr<Partition>& partition,
                                         WakeReason reason) {
  const auto slot = co_await shard.wake_slots.acquire();
  if (partition->is_retired() || shard.image->find_topic(partition->topic_id()) == nullptr)
    co_return ErrorCode::not_leader_or_follower;
  if (partition->is_offline()) co_return ErrorCode::kafka_storage_error;
  if (reason == WakeReason::maintenance && is_crowded(shard) && has_reserve(shard)) {
    shard.reserve_logs.push_back(partition->key());
  } else if (shard.awake_partitions.size() >= max_open_logs(shard) + shard.reserve_logs.size()) {
    shard.refused_wake_ms = shard.shard.now_ms();
    co_return ErrorCode::kafka_storage_error;
  }
  DirectorySet& directories = *shard.replicas.directories;
  LogSpec spec{.topic = partition->topic(),
               .topic_id = partition->topic_id(),
               .partition = partition->index(),
               .has_leader = !partition->is_leader() && partition->leader_id() != metadata::no_leader,
               .leader_epoch = LeaderEpoch(partition->leader_epoch()),
               .config = log_config(topic_config(shard, *shard.image, partition->topic()))};
  auto log = co_await directories.wake_log(shard, std::move(spec), *directories.find(partition->health()->path()));
  const bool had_failed = partition->wake_failure() != Partition::WakeFailure::none;
  if (!log) {
    if (!had_failed && !log.error().is_disk_full() && !partition->health()->is_hung())
      log_error("{}-{} is offline and will be retried: cannot open its log: {}", partition->topic(), partition->index(),
                log.error().message);
    partition->on_wake_failed(log.error());
    co_return ErrorCode::kafka_storage_error;
  }
  bool is_late = had_failed;  // a component may have found it asleep, and passed it over
  if (shard.image->find_topic(partition->topic_id()) != nullptr) {  // the configs may have changed meanwhile
    const metadata::TopicConfig config = topic_config(shard, *shard.image, partition->topic());
    (*log)->update_config(log_config(config));
    is_late = is_late || (partition->due_ms == 0 && !may_sleep(shard, partition->topic(), config));
  }
  (*log)->update_config(shard.producer_state_config);
  schedule_work(shard, *partition, INT64_MAX);
  shard.awake_partitions.emplace(partition->key(), partition);
  partition->on_woken(std::move(*log));
  for (Subscriber* subscriber : shard.replicas.subscribers()) subscriber->woken(shard, *partition);
  shard.metrics.counter("moldau_partition_wakeups_total", "Sleeping partitions whose logs were opened.").add();
  if (is_late) shard.held_up_work.spawn(notify_reconfigured(shard, partition));
  co_return ErrorCode::none;
}

task<ErrorCode> wake(ReplicaShard& shard, std::shared_ptr<Partition> partition, WakeReason reason) {
  if (reason == WakeReason::use) partition->record_use(shard.sleep_ms);
  if (!partition->needs_waking()) co_return ErrorCode::none;
  // The holder of the lock may be waiting for that disk.
  if (partition->is_asleep() && partition->health()->is_hung()) {
    partition->on_wake_failed(partition->health()->hung_error());
    co_return ErrorCode::kafka_storage_error;
  }
  const runtime::Mutex::Guard lock = co_await partition->lock_sleep();
  if (!partition->is_asleep()) co_return ErrorCode::none;
  co_return co_await open_sleeping_log(shard, partition, reason);
}

task<void> retry_failed_wakes(ReplicaShard& shard) {
  std::vector<std::shared_ptr<Partition>> failed;
  for (Partition& partition : shard.unsettled_partitions)
    if (partition.wake_failure() != Partition::WakeFailure::none && !partition.lacks_space())
      failed.push_back(partition.shared_from_this());
  for (std::shared_ptr<Partition>& partition : failed) {
    (void)co_await wake(shard, std::move(partition), WakeReason::maintenance);
    co_await runtime::yield();
  }
}

static task<void> apply_retention(std::shared_ptr<storage::Log> log) {
  if (const auto deleted = co_await log->delete_old_segments(); !deleted)
    log_error("cannot delete old segments of {}-{}: {}", log->topic(), log->partition(), deleted.error().message);
}

task<void> wake_due_partitions(ReplicaShard& shard, const runtime::StopToken& stop) {
  std::erase_if(shard.reserve_logs,
                [&](PartitionKey key) { return !is_crowded(shard) || !shard.awake_partitions.contains(key); });
  const int64_t now_ms = shard.replicas.clock.now_ms();
  while (!stop.is_stopping() && !shard.due_partitions.empty() && (*shard.due_partitions.begin())->due_ms <= now_ms) {
    const std::shared_ptr<Partition> partition = (*shard.due_partitions.begin())->shared_from_this();
    if (!has_room_for_maintenance(shard)) {
      if (!shard.work_behind_since_ms) shard.work_behind_since_ms = shard.shard.now_ms();
      co_return;
    }
    if (co_await wake(shard, partition, WakeReason::maintenance) == ErrorCode::none)
      co_await wait_unless_hung(shard.held_up_work, partition->health(), apply_retention(partition->shared_log()));
    else if (has_room_for_maintenance(shard))
      schedule_work(shard, *partition, INT64_MAX);  // retry_failed_wakes() takes over
    co_await runtime::yield();
  }
  shard.work_behind_since_ms.reset();
}

// --- falling asleep ---

// Whoever else owns the partition or its log may be about to use the log.
static bool is_unused(const ReplicaShard& shard, const std::shared_ptr<Partition>& partition, long other_log_owners) {
  constexpr long own_references = 3;  // the shard's two maps, and `partition`
  return !partition->needs_waking() && !partition->is_retired() && partition.use_count() == own_references &&
         partition->shared_log().use_count() == 1 + other_log_owners && shard.sleep_ms >= 0 &&
         partition->is_idle_for(idle_time_ms(shard)) && !shard.future_logs.contains(partition->key()) &&
         !shard.dropping.contains(partition->key()) && shard.image->find_topic(partition->topic_id()) != nullptr &&
         may_sleep(shard, partition->topic(), topic_config(shard, *shard.image, partition->topic()));
}

static task<void> close_sleeping_log(LogDir& directory, std::shared_ptr<storage::Log> log, storage::SealEntry entry) {
  const auto closed = co_await storage::LogSleep::close(*log);
  if (!closed) log_error("cannot close {}: {}", log->directory(), closed.error().message);
  if (!closed) entry.summary = nullptr;  // so that waking it runs recovery
  entry.log = storage::LogIntegrity::seal(*log);
  directory.files->ledger().put(std::move(entry));
}

// The partition stays usable during the slow part, and a use cancels the attempt.
static task<void> try_to_sleep(ReplicaShard& shard, std::shared_ptr<Partition> partition) {
  if (!is_unused(shard, partition, 0)) co_return;
  const std::shared_ptr<storage::Log> log = partition->shared_log();
  // file.delete.delay.ms is for readers, and there is none.
  if (is_crowded(shard) && log->has_deleted_files()) (void)co_await log->remove_deleted_files(INT64_MAX);
  if (!storage::LogSleep::is_settled(*log)) co_return;
  const auto fingerprint = [&] {
    return std::tuple(log->log_start_offset(), log->log_end_offset(), log->size_bytes(), log->truncation_count(),
                      partition->cleaner_offset());
  };
  const auto before = fingerprint();
  const auto summary = co_await storage::LogSleep::summarize(*log, partition->cleaner_offset());
  const auto has_work = [&] { return storage::next_work_ms(*summary, log->config()) <= log->expiry_now_ms(); };
  if (!summary || has_work()) co_return;
  if (!co_await log->take_producer_snapshot()) co_return;
  if (!co_await log->flush()) co_return;
  if (!is_unused(shard, partition, 1) || partition->shared_log() != log || !storage::LogSleep::is_settled(*log) ||
      fingerprint() != before || has_work())
    co_return;

  const runtime::Mutex::Guard lock = co_await partition->lock_sleep();  // is free
  storage::SealEntry entry = seal_entry_of(*log, partition->cleaner_offset());
  entry.summary = std::make_shared<const storage::LogSummary>(*summary);
  shard.awake_partitions.erase(partition->key());
  partition->fall_asleep(entry.summary);
  schedule_work(shard, *partition, storage::next_work_ms(*summary, log->config()));
  co_await close_sleeping_log(*shard.replicas.directories->find(log->log_dir()), log, std::move(entry));
}

static task<void> put_to_sleep(ReplicaShard& shard, std::vector<PartitionKey>& keys, const runtime::StopToken& stop) {
  while (!keys.empty() && !stop.is_stopping()) {
    const PartitionKey key = keys.back();
    keys.pop_back();
    if (Partition* partition = shard.find_awake(key.topic_id, key.partition))
      co_await wait_unless_hung(shard.held_up_work, partition->health(),
                                try_to_sleep(shard, partition->shared_from_this()));
    if (Partition* still_awake = shard.find_awake(key.topic_id, key.partition)) still_awake->record_use(shard.sleep_ms);
    co_await runtime::yield();
  }
}

task<void> put_idle_partitions_to_sleep(ReplicaShard& shard, const runtime::StopToken& stop) {
  constexpr int max_concurrent_flushes = 4;  // the file system commits them together
  if (shard.sleep_ms < 0) co_return;
  std::vector<PartitionKey> keys;
  for (const auto& [key, partition] : shard.awake_partitions)
    if (partition->is_idle_for(idle_time_ms(shard))) keys.push_back(key);
  runtime::Scope workers;
  for (int i = 0; i < max_concurrent_flushes; ++i) workers.spawn(put_to_sleep(shard, keys, stop));
  co_await workers.join();
}

}  // namespace moldau::replicas
