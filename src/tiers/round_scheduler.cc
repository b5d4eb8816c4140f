#include "tiers/round_scheduler.h"

#include "base/backoff_policy.h"

namespace moldau::tiers {

using runtime::task;

std::map<PartitionId, RoundScheduler::Fingerprint> RoundScheduler::tiered_partitions(
    const replicas::ReplicaShard& shard) {
  std::map<PartitionId, Fingerprint> tiered;
  for (const auto& [key, partition] : shard.awake_partitions) {
    const storage::Log& log = partition->log();
    const storage::LogConfig& config = log.config();
    if (!config.is_tiered) continue;
    const Offset stable_end = std::min(log.active_base_offset(), log.last_stable_offset());
    tiered[{key.topic_id, key.partition}] = {0,  // for the version of the remote log
                                             partition->leader_epoch(),
                                             log.log_start_offset().value(),
                                             log.active_base_offset().value(),
                                             stable_end.value(),
                                             config.retention_ms,
                                             config.retention_bytes,
                                             config.local_retention_ms,
                                             config.local_retention_bytes,
                                             partition->is_leader()};
  }
  return tiered;
}

// The leader of a partition whose tiering was switched off still has to delete its remote segments.
void RoundScheduler::add_formerly_tiered(std::map<PartitionId, Fingerprint>& partitions) {
  const metadata::MetadataImagePtr image = services_.context.image();
  for (int32_t index = 0; index < services_.metadata.partition_count(); ++index) {
    const Catalog* catalog = services_.metadata.catalog(index);
    if (catalog == nullptr) continue;
    for (const auto& [id, log] : catalog->logs()) {
      if (log.entries().empty() || partitions.contains(id)) continue;
      const metadata::Topic* topic = image->find_topic(id.topic_id);
      const metadata::Partition* registration = topic == nullptr ? nullptr : topic->find(id.index);
      if (registration != nullptr && registration->leader == services_.context.node_id()) partitions[id] = {};
    }
  }
}

task<void> RoundScheduler::tick() {
  Context& context = services_.context;
  std::map<PartitionId, Fingerprint> partitions;
  auto by_shard = co_await context.replicas.shards.on_all(&tiered_partitions);
  for (auto& of_shard : by_shard) partitions.merge(of_shard);
  if (context.stop.is_stopping()) co_return;
  add_formerly_tiered(partitions);
  std::erase_if(entries_,
                [&](const auto& entry) { return !entry.second.is_running && !partitions.contains(entry.first); });
  for (auto& [id, fingerprint] : partitions) {
    Entry& entry = entries_.try_emplace(id, services_, id).first->second;
    const auto log = services_.metadata.log_of(id);
    if (entry.is_running || !log) continue;
    fingerprint.front() = static_cast<int64_t>((*log)->version());
    const bool has_changed = std::exchange(entry.fingerprint, fingerprint) != fingerprint;
    if ((has_changed && entry.failures == 0) || context.now_us() >= entry.due_us) rounds_.spawn(run_rounds(entry));
  }
}

task<void> RoundScheduler::run_rounds(Entry& entry) {
  entry.is_running = true;
  TieredReplica::Outcome outcome = TieredReplica::Outcome::has_more_work;
  while (outcome == TieredReplica::Outcome::has_more_work) {
    {  // Many partitions are due together, but only one starts in an event loop iteration.
      const runtime::Mutex::Guard lock = co_await start_mutex_.lock();
      co_await runtime::yield();
    }
    outcome = co_await entry.replica.run_round();
  }
  entry.failures = outcome == TieredReplica::Outcome::failed ? std::min(entry.failures + 1, 10) : 0;
  const int64_t interval_ms = std::min<int64_t>(services_.context.config.task_interval_ms, INT32_MAX);
  const int64_t delay_ms =
      entry.failures > 0 ? BackoffPolicy{500, std::min<int64_t>(30'000, 10 * interval_ms)}.delay_ms(entry.failures)
                         : interval_ms;
  entry.due_us = services_.context.now_us() + delay_ms * 1000;
  entry.is_running = false;
}

std::vector<TieringStatus> RoundScheduler::statuses() const {
  std::vector<TieringStatus> all;
  for (const auto& [id, entry] : entries_)
    if (entry.replica.status()) all.push_back(*entry.replica.status());
  return all;
}

}  // namespace moldau::tiers
