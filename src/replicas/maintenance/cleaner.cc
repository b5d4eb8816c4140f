#include "replicas/maintenance/cleaner.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <tuple>

#include "base/log.h"
#include "replicas/directories/directory_set.h"
#include "replicas/directories/unless_hung.h"

namespace moldau::replicas {

using runtime::task;

Cleaner::Cleaner(Replicas& replicas)
    : replicas_(replicas), per_shard_(replicas.environment.shards(), [this](const runtime::Shard& shard) {
        return std::make_unique<ShardCleaner>(replicas_.shards.of(shard), throttle_);
      }) {}
Cleaner::~Cleaner() = default;

task<void> Cleaner::start() {
  if (!replicas_.config.logs.log_cleaner_enable) co_return;
  started_ = true;
  last_scan_ms_ = replicas_.wall_clock_ms();
  apply_settings(*replicas_.first_shard().image);
}

task<void> Cleaner::stop() {
  workers_.request_stop();
  wake_.notify_all();
  co_await per_shard_.on_all([](ShardCleaner& cleaner) { return cleaner.stop(); });
  co_await workers_.join();
}

task<void> Cleaner::broker_settings_changed(const metadata::MetadataImage& image) {
  if (!started_ || workers_.is_stopping()) co_return;
  apply_settings(image);
  co_await per_shard_.on_all([](ShardCleaner& cleaner) { cleaner.throttle_changed(); });
}

void Cleaner::apply_settings(const metadata::MetadataImage& image) {
  settings_ = cleaner_settings(replicas_.effective_config(image));
  settings_.dedupe_buffer_bytes =
      std::min<uint64_t>(settings_.dedupe_buffer_bytes, replicas_.environment.memory_plan().offset_map_bytes);
  throttle_.set_bytes_per_second(settings_.io_max_bytes_per_second);
  start_missing_workers();
  wake_.notify_all();
}

void Cleaner::start_missing_workers() {
  while (running_workers_ < settings_.workers) workers_.spawn(run_worker(running_workers_++));
}

// After log.cleaner.threads is lowered, the workers with the highest indexes exit.
task<void> Cleaner::run_worker(int64_t index) {
  while (!workers_.is_stopping() && index < settings_.workers) {
    if (co_await clean_dirtiest()) continue;
    const runtime::Shard& shard = replicas_.first_shard().shard;
    const int64_t deadline_us = shard.now_us() + std::clamp<int64_t>(settings_.backoff_ms, 1, INT64_MAX / 4000) * 1000;
    if (!workers_.is_stopping() && index < settings_.workers) (void)co_await wake_.wait_until(deadline_us);
  }
  --running_workers_;
  if (!workers_.is_stopping()) start_missing_workers();
}

// The round must start even if the disk is already hung, because only its end releases the log.
static task<bool> clean_unless_hung(ReplicaShard& shard, PartitionKey key, task<bool> round) {
  const auto is_cleaned = std::make_shared<bool>(false);
  const auto run = [](task<bool> from, std::shared_ptr<bool> to) -> task<void> { *to = co_await std::move(from); };
  co_await wait_unless_hung(shard.held_up_work, shard.disks_of(key), run(std::move(round), is_cleaned));
  co_return *is_cleaned;
}

task<bool> Cleaner::clean_dirtiest() {
  std::optional<ShardCleaner::Candidate> dirtiest;
  {
    // Workers choose one at a time, so that no two choose the same log.
    const auto lock = co_await selection_mutex_.lock();
    const int64_t now_ms = replicas_.clock.now_ms();
    const std::vector<ShardCleaner::ScanResult> scans =
        co_await per_shard_.on_all([now_ms](ShardCleaner& cleaner) { return cleaner.scan(now_ms); });
    last_scan_ms_ = now_ms;
    max_dirty_ratio_ = 0;
    max_compaction_delay_ms_ = 0;
    for (const ShardCleaner::ScanResult& scan : scans) {
      max_dirty_ratio_ = std::max(max_dirty_ratio_, scan.max_dirty_ratio);
      max_compaction_delay_ms_ = std::max(max_compaction_delay_ms_, scan.max_delay_ms);
      if (scan.dirtiest && (!dirtiest || scan.dirtiest->dirty_ratio > dirtiest->dirty_ratio)) dirtiest = scan.dirtiest;
    }
    if (!dirtiest || workers_.is_stopping()) co_return false;
    ReplicaShard& owner = replicas_.shard_of(dirtiest->key.topic_id, dirtiest->key.partition);
    const bool is_reserved =
        co_await runtime::call_on(owner.shard, [&] { return runtime::ready(for_shard(owner).reserve(dirtiest->key)); });
    if (!is_reserved) co_return !workers_.is_stopping();
  }
  storage::CleaningOptions options;
  options.offset_map = settings_.offset_map_limits();
  options.io_buffer_bytes = settings_.block_bytes();
  options.chunk_bytes = settings_.throttle_interval_bytes();
  ReplicaShard& owner = replicas_.shard_of(dirtiest->key.topic_id, dirtiest->key.partition);
  const bool is_cleaned = co_await runtime::call_on(
      owner.shard, [&] { return clean_unless_hung(owner, dirtiest->key, for_shard(owner).clean(*dirtiest, options)); });
  if (is_cleaned) co_await replicas_.directories->checkpoint_recovery_points(replicas_);
  co_return is_cleaned;
}

// --- metrics ---

task<std::vector<MetricFamily>> Cleaner::collect_metrics() {
  const std::vector<std::vector<ShardCleaner::LogStats>> per_shard =
      co_await per_shard_.on_all([](const ShardCleaner& cleaner) { return cleaner.stats(); });
  MetricFamilies families;
  families
      .gauge("moldau_cleaner_seconds_since_last_run",
             "Seconds since the log cleaner last checked for a log to compact.")
      .add(static_cast<double>(std::max<int64_t>(replicas_.wall_clock_ms() - last_scan_ms_, 0)) / 1000);
  families.gauge("moldau_cleaner_max_dirty_ratio", "Dirty ratio of the dirtiest log at the log cleaner's last check.")
      .add(max_dirty_ratio_);
  families
      .gauge("moldau_cleaner_max_compaction_delay_seconds",
             "How far the most overdue log exceeds its max.compaction.lag.ms.")
      .add(static_cast<double>(max_compaction_delay_ms_) / 1000);
  MetricFamily& ratios =
      families.gauge("moldau_log_dirty_ratio", "Fraction of a compacted log that is awaiting compaction.");
  MetricFamily& bytes =
      families.gauge("moldau_log_cleanable_bytes", "Bytes in a compacted log that are awaiting compaction.");
  MetricFamily& uncleanable_logs =
      families.gauge("moldau_log_uncleanable", "1 if a log is uncleanable and is skipped until the node restarts.");
  for (const ShardCleaner::LogStats& log : per_shard | std::views::join) {
    MetricLabels labels = partition_labels(log.topic, log.partition);
    ratios.add(log.dirty_ratio, labels);
    bytes.add(log.cleanable_bytes, labels);
    labels.emplace_back("reason", log.uncleanable_reason);
    if (!log.uncleanable_reason.empty()) uncleanable_logs.add(1, std::move(labels));
  }
  families
      .gauge("moldau_cleaner_uncleanable_partitions",
             "Number of uncleanable partitions, which are skipped until the node restarts.")
      .add(uncleanable_logs.samples.size());
  co_return families.take();
}

}  // namespace moldau::replicas
