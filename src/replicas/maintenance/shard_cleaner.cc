#include "replicas/maintenance/shard_cleaner.h"

#include <algorithm>

#include "base/log.h"
#include "replicas/directories/directory_set.h"
#include "replicas/directories/unless_hung.h"
#include "replicas/partition.h"
#include "replicas/replicas.h"

namespace moldau::replicas {

using runtime::task;

ShardCleaner::ShardCleaner(ReplicaShard& shard, IoThrottle& throttle) : shard_(shard), throttle_(throttle) {
  const auto counter = [&shard](const char* name, const char* help) { return &shard.metrics.counter(name, help); };
  counters_ = {counter("moldau_cleaner_rounds_total", "Completed compaction rounds."),
               counter("moldau_cleaner_failed_rounds_total", "Failed compaction rounds."),
               counter("moldau_cleaner_read_bytes_total", "Bytes read by compaction."),
               counter("moldau_cleaner_written_bytes_total", "Bytes written by compaction."),
               counter("moldau_cleaner_read_records_total", "Records read by compaction."),
               counter("moldau_cleaner_dropped_records_total", "Records removed by compaction.")};
}

// --- scanning ---

static task<storage::log_result<storage::CleanableLog>> measure(std::shared_ptr<storage::Log> log,
                                                                std::optional<Offset> checkpoint, int64_t now_ms) {
  co_return co_await storage::measure_cleanable(*log, checkpoint, now_ms);
}

task<ShardCleaner::ScanResult> ShardCleaner::scan(int64_t now_ms) {
  ScanResult scan;
  std::erase_if(states_, [this](const auto& state) {
    return !state.second.is_running && !shard_.awake_partitions.contains(state.first);
  });
  std::vector<PartitionKey> keys;
  for (const auto& [key, partition] : shard_.awake_partitions)
    if (partition->log().config().is_compacted) keys.push_back(key);
  for (const PartitionKey& key : keys) {
    Partition* partition = shard_.find_awake(key.topic_id, key.partition);
    if (partition == nullptr) continue;
    const std::shared_ptr<storage::Log> log = partition->shared_log();
    if (const State& state = states_[key]; stopping_ || log->is_offline() || state.is_running || state.is_paused ||
                                           now_ms < state.not_before_ms || !state.stats.uncleanable_reason.empty())
      continue;
    const auto checkpoint =
        partition->cleaner_offset() > Offset(0) ? std::optional(partition->cleaner_offset()) : std::nullopt;
    const auto measured = co_await unless_hung(shard_.held_up_work, log->health(), measure(log, checkpoint, now_ms));
    if (!measured) continue;
    const auto& cleanable = *measured;
    co_await runtime::yield();
    if (shard_.find_awake(key.topic_id, key.partition) != partition) continue;
    State& state = states_[key];
    if (!cleanable) {
      on_round_failed(state, *log, cleanable.error());
      continue;
    }
    if (cleanable->is_checkpoint_invalid) {
      if (!log->config().has_delete_policy)
        log_warning(
            "{}-{}: cleaner checkpoint {} is outside the log: resetting the first dirty offset to log start offset {}",
            log->topic(), log->partition(), *checkpoint, cleanable->range.first_dirty_offset);
      partition->set_cleaner_offset(cleanable->range.first_dirty_offset);
    }
    state.stats = {log->topic(),
                   log->partition(),
                   cleanable->dirty_ratio(),
                   cleanable->cleanable_bytes,
                   cleanable->compaction_delay_ms,
                   {}};
    scan.max_dirty_ratio = std::max(scan.max_dirty_ratio, cleanable->dirty_ratio());
    scan.max_delay_ms = std::max(scan.max_delay_ms, cleanable->compaction_delay_ms);
    if (!cleanable->needs_cleaning(log->config())) continue;
    if (!scan.dirtiest || cleanable->dirty_ratio() > scan.dirtiest->dirty_ratio)
      scan.dirtiest = Candidate{key, cleanable->range, cleanable->dirty_ratio()};
  }
  co_return scan;
}

std::vector<ShardCleaner::LogStats> ShardCleaner::stats() const {
  std::vector<LogStats> all;
  for (const auto& [key, state] : states_)
    if (!state.stats.topic.empty() && shard_.awake_partitions.contains(key)) all.push_back(state.stats);
  return all;
}

// --- rounds ---

bool ShardCleaner::should_abort(PartitionKey key) const {
  const auto state = states_.find(key);
  return stopping_ || state == states_.end() || state->second.abort_requested;
}

task<void> ShardCleaner::wait_for_throttle(PartitionKey key, uint64_t bytes) {
  const IoThrottle::Delay delay = throttle_.delay_for(bytes, shard_.shard.now_us());
  while (!should_abort(key) && !throttle_.has_elapsed(delay, shard_.shard.now_us()))
    (void)co_await changed_.wait_until(delay.until_us);
}

bool ShardCleaner::reserve(PartitionKey key) {
  if (stopping_ || shard_.find_awake(key.topic_id, key.partition) == nullptr || states_[key].is_running ||
      states_[key].is_paused)
    return false;
  states_[key].is_running = true;
  ++running_rounds_;
  return true;
}

task<bool> ShardCleaner::clean(Candidate candidate, storage::CleaningOptions options) {
  const PartitionKey key = candidate.key;
  std::shared_ptr<storage::Log> log;
  if (const Partition* partition = shard_.find_awake(key.topic_id, key.partition)) log = partition->shared_log();
  options.should_stop = [this, key] { return should_abort(key); };
  options.throttle = [this, key](uint64_t bytes) { return wait_for_throttle(key, bytes); };
  const int64_t start_us = shard_.shard.now_us();
  // If the partition was deleted after reserve(), release() waits for this round to end.
  storage::log_result<storage::CleaningResult> outcome;
  if (log != nullptr) outcome = co_await storage::clean_log(*log, candidate.range, options);
  State& state = states_[key];
  const bool was_aborted = end_round(state);
  if (!outcome) {
    if (!was_aborted) on_round_failed(state, *log, outcome.error());
    co_return false;
  }
  if (!outcome->is_finished) co_return true;
  if (Partition* partition = shard_.find(key.topic_id, key.partition))
    partition->set_cleaner_offset(outcome->next_dirty_offset);
  record_stats(*log, candidate.range, *outcome, start_us);
  co_return true;
}

// Returns whether an abort was requested.
bool ShardCleaner::end_round(State& state) {
  const bool was_aborted = state.abort_requested || stopping_;
  state.is_running = state.abort_requested = false;
  --running_rounds_;
  changed_.notify_all();
  return was_aborted;
}

void ShardCleaner::end_repair(PartitionKey key, bool is_intact) {
  State& state = states_[key];
  if (is_intact) state.stats.uncleanable_reason.clear();
  end_round(state);
}

// I/O errors, such as a full disk, are retried later. Other errors, such as a corrupt batch, mark the log uncleanable.
// A failed disk takes the whole directory offline, which is handled elsewhere.
void ShardCleaner::on_round_failed(State& state, const storage::Log& log, const storage::Error& error) {
  counters_.failed_rounds->add();
  if (log.is_offline()) return;
  if (error.io_error_number != 0) {
    constexpr int64_t backoff_ms = 60'000;
    state.not_before_ms = shard_.replicas.wall_clock_ms() + backoff_ms;
    log_warning("cannot compact {}-{}, will retry in {} s: {}", log.topic(), log.partition(), backoff_ms / 1000,
                error.message);
    return;
  }
  state.stats.topic = log.topic();
  state.stats.partition = log.partition();
  state.stats.uncleanable_reason = error.message;
  log_error("cannot compact {}-{}, marking it uncleanable until the node is restarted: {}", log.topic(),
            log.partition(), error.message);
}

void ShardCleaner::record_stats(const storage::Log& log, const storage::CleaningRange& range,
                                const storage::CleaningResult& outcome, int64_t start_us) {
  const storage::CleaningStats& counts = outcome.counts;
  counters_.rounds->add();
  counters_.bytes_read->add(counts.bytes_read + outcome.map_bytes_read);
  counters_.bytes_written->add(counts.bytes_written);
  counters_.records_read->add(counts.records_read);
  counters_.records_dropped->add(counts.records_read - counts.records_written);
  log_info(
      "{}-{}: compacted offsets {} to {} in {} ms: {} of {} bytes and {} of {} records remain, the offset map was "
      "{:.0f} % full",
      log.topic(), log.partition(), range.first_dirty_offset, outcome.next_dirty_offset,
      (shard_.shard.now_us() - start_us) / 1000, counts.bytes_written, counts.bytes_read, counts.records_written,
      counts.records_read, 100 * outcome.map_utilization);
  if (counts.records_without_key > 0)
    log_warning("{}-{}: compaction removed {} records without a key", log.topic(), log.partition(),
                counts.records_without_key);
}

task<void> ShardCleaner::pause(PartitionKey key) {
  states_[key].is_paused = true;
  while (true) {
    const auto state = states_.find(key);
    if (state == states_.end() || !state->second.is_running) co_return;
    state->second.abort_requested = true;
    changed_.notify_all();
    (void)co_await changed_.wait();
  }
}

void ShardCleaner::resume(PartitionKey key) {
  if (const auto state = states_.find(key); state != states_.end()) state->second.is_paused = false;
}

task<void> ShardCleaner::release(PartitionKey key) {
  while (true) {
    const auto state = states_.find(key);
    if (state == states_.end()) co_return;
    if (!state->second.is_running) break;
    state->second.abort_requested = true;
    changed_.notify_all();
    (void)co_await changed_.wait();
  }
  states_.erase(key);
}

task<void> ShardCleaner::stop() {
  stopping_ = true;
  changed_.notify_all();
  while (running_rounds_ > 0) (void)co_await changed_.wait();
}

}  // namespace moldau::replicas
