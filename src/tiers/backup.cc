#include "tiers/backup.h"

namespace moldau::tiers {

using runtime::task;

// All brokers start their rounds at multiples of the interval on the wall clock, so that a restore finds all partitions
// at about the same moment. Positions come a little earlier, so that a restored group repeats work rather than skips
// it.
int64_t Backup::records_delay_ms() const { return std::min<int64_t>(context_.config.backup_interval_ms / 10, 1000); }

task<void> Backup::run() {
  if (!is_on()) co_return;
  tasks_.spawn(metadata_backup_.run());
  const int64_t interval_ms = context_.config.backup_interval_ms;
  while (!context_.is_stopping) {
    const int64_t phase_ms = context_.environment().wall_clock_ms() % interval_ms;
    co_await tick();
    const int64_t next_phase_ms = phase_ms < records_delay_ms() ? records_delay_ms() : interval_ms;
    (void)co_await context_.sleep_ms(std::clamp<int64_t>(next_phase_ms - phase_ms, 1, 1000));
  }
  co_await tasks_.join();
}

std::map<PartitionId, Backup::LedLog> Backup::led_logs(const replicas::ReplicaShard& shard) {
  std::map<PartitionId, LedLog> logs;
  for (const auto& [key, partition] : shard.partitions) {
    const storage::Log& log = partition->log();
    if (!partition->is_leader() || log.high_watermark() == Offset(0) || !is_backed_up(partition->topic(), log.config()))
      continue;
    logs[{key.topic_id, key.partition}] = {partition->topic(), LeaderEpoch(partition->leader_epoch()),
                                           log.log_start_offset(), log.high_watermark(),
                                           log.config().is_compacted ? log.size_bytes() : 0};
  }
  return logs;
}

task<void> Backup::tick() {
  const int64_t wall_ms = context_.environment().wall_clock_ms();
  std::map<PartitionId, LedLog> logs;
  auto by_shard = co_await context_.replicas.shards.on_all(&led_logs);
  for (auto& of_shard : by_shard) logs.merge(of_shard);
  if (context_.is_stopping) co_return;
  std::erase_if(entries_, [&](const auto& entry) {
    if (entry.second.is_running || logs.contains(entry.first)) return false;
    context_.problems.clear(entry.second.subject);
    return true;
  });
  for (const bool is_position : {true, false}) {
    const int64_t round = (wall_ms - (is_position ? 0 : records_delay_ms())) / context_.config.backup_interval_ms;
    for (auto& [id, log] : logs) {
      if (is_position_topic(log.topic) != is_position) continue;
      const auto [found, is_new] = entries_.try_emplace(id);
      Entry& entry = found->second;
      if (entry.is_running) continue;
      if (const auto remote = services_.metadata.log_of(id)) log.remote_version = (*remote)->version();
      if (is_new) entry.subject = fmt::format("backing up {}-{}", log.topic, id.index);
      if (is_new || entry.stored == log) entry.complete_us = context_.now_us();
      // A new leader starts at once, because its predecessor may have missed a round.
      if (is_new || entry.leader_epoch != log.leader_epoch) {
        entry.writer.emplace(services_, id, log.leader_epoch);
        entry.leader_epoch = log.leader_epoch;
        entry.stored.reset();
      }
      const bool is_due = entry.stored ? entry.round != round && (entry.stored != log || entry.writer->is_listing_due())
                                       : context_.now_us() >= entry.retry_us;
      entry.round = round;
      if (is_due) tasks_.spawn(run_round(entry, log));
    }
  }
}

task<void> Backup::run_round(Entry& entry, LedLog log) {
  constexpr int64_t min_backoff_ms = 250;
  constexpr int64_t max_backoff_ms = 30'000;
  entry.is_running = true;
  const int64_t started_us = context_.now_us();
  const log_result<> outcome = co_await entry.writer->run_round(log.high_watermark);
  entry.is_running = false;
  if (context_.is_stopping) co_return;
  context_.problems.update(entry.subject, outcome);
  entry.failures = outcome ? 0 : std::min(entry.failures + 1, 10);
  if (outcome) {
    entry.stored = std::move(log);
    entry.complete_us = started_us;
    co_return;
  }
  entry.stored.reset();
  entry.retry_us = context_.now_us() + 1000 * std::min({min_backoff_ms << entry.failures, max_backoff_ms,
                                                        context_.config.backup_interval_ms});
}

MetricFamily Backup::lag_metric() const {
  MetricFamily family{"moldau_remote_backup_lag_seconds",
                      "Age of the oldest change that this broker has yet to back up to the store.", MetricKind::gauge};
  if (!is_on()) return family;
  int64_t since_us = metadata_backup_.behind_since_us().value_or(context_.now_us());
  for (const auto& [id, entry] : entries_) since_us = std::min(since_us, entry.complete_us);
  family.samples.push_back({.value = static_cast<double>(context_.now_us() - since_us) / 1e6});
  return family;
}

}  // namespace moldau::tiers
