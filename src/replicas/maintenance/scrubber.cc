#include "replicas/maintenance/scrubber.h"

#include <algorithm>

#include "replicas/maintenance/shard_scrubber.h"
#include "replicas/partition.h"
#include "storage/log/log_integrity.h"

namespace moldau::replicas {

using runtime::task;

namespace {

ScrubSettings scrub_settings(const metadata::EffectiveConfig& config) {
  return {config.get<"moldau.scrub.bytes.per.second">(), config.get<"moldau.scrub.interval.ms">()};
}

struct ScrubStats {
  int64_t last_pass_ms = INT64_MAX;
  struct Corruption {
    std::string topic;
    int32_t partition = 0;
    uint64_t ranges = 0;
    uint64_t bytes = 0;
    int64_t offsets = 0;
  };
  std::vector<Corruption> corrupt_partitions;
};

ScrubStats collect_scrub_stats(const ShardScrubber& scrubber) {
  ScrubStats stats{.last_pass_ms = scrubber.last_pass_ms(), .corrupt_partitions = {}};
  for (const auto& [key, partition] : scrubber.partitions()) {
    const storage::Log& log = partition->log();
    ScrubStats::Corruption corruption{log.topic(), log.partition()};
    for (const storage::QuarantinedRange& range : storage::LogIntegrity::quarantined_ranges(log)) {
      ++corruption.ranges;
      corruption.bytes += range.size_bytes;
      corruption.offsets += range.end_offset - range.first_offset;
    }
    if (corruption.ranges > 0) stats.corrupt_partitions.push_back(std::move(corruption));
  }
  return stats;
}

}  // namespace

Scrubber::Scrubber(Replicas& replicas)
    : replicas_(replicas), per_shard_(replicas.environment.shards(), [this](const runtime::Shard& shard) {
        return std::make_unique<ShardScrubber>(replicas_.shards.of(shard), throttle_);
      }) {}
Scrubber::~Scrubber() = default;

task<void> Scrubber::start() {
  started_ = true;
  co_await broker_settings_changed(*replicas_.first_shard().image);
  co_await per_shard_.on_all([](ShardScrubber& scrubber) { scrubber.start(); });
}

task<void> Scrubber::stop() {
  started_ = false;
  co_await per_shard_.on_all([](ShardScrubber& scrubber) { return scrubber.stop(); });
}

task<void> Scrubber::removed(ReplicaShard& shard, PartitionKey key) { return for_shard(shard).release(key); }

task<void> Scrubber::broker_settings_changed(const metadata::MetadataImage& image) {
  if (!started_) co_return;
  const ScrubSettings settings = scrub_settings(replicas_.effective_config(image));
  throttle_.set_bytes_per_second(static_cast<double>(settings.bytes_per_second));
  co_await per_shard_.on_all([settings](ShardScrubber& scrubber) { scrubber.apply_settings(settings); });
}

task<std::vector<MetricFamily>> Scrubber::collect_metrics() {
  const std::vector<ScrubStats> per_shard =
      co_await per_shard_.on_all([](const ShardScrubber& scrubber) { return collect_scrub_stats(scrubber); });
  MetricFamilies families;
  MetricFamily& age =
      families.gauge("moldau_scrub_seconds_since_last_pass",
                     "Seconds since the scrubber last finished a pass over all segments, or since startup.");
  MetricFamily& partitions = families.gauge("moldau_quarantined_partitions", "Partitions with corrupt records.");
  MetricFamily& ranges = families.gauge("moldau_quarantined_ranges",
                                        "Quarantined ranges in a partition, for which clients get CORRUPT_MESSAGE.");
  MetricFamily& bytes = families.gauge("moldau_quarantined_bytes", "Bytes in quarantined ranges.");
  MetricFamily& offsets = families.gauge("moldau_quarantined_offsets", "Offsets in quarantined ranges.");
  int64_t oldest_ms = INT64_MAX;
  for (const ScrubStats& shard : per_shard) {
    oldest_ms = std::min(oldest_ms, shard.last_pass_ms);
    for (const ScrubStats::Corruption& corruption : shard.corrupt_partitions) {
      const MetricLabels labels{{"topic", corruption.topic}, {"partition", std::to_string(corruption.partition)}};
      ranges.add(corruption.ranges, labels);
      bytes.add(corruption.bytes, labels);
      offsets.add(corruption.offsets, labels);
    }
  }
  age.add(static_cast<double>(std::max<int64_t>(replicas_.wall_clock_ms() - oldest_ms, 0)) / 1000);
  partitions.add(ranges.samples.size());
  co_return families.take();
}

}  // namespace moldau::replicas
