#include "replicas/scrubber.h"

#include <algorithm>

#include "replicas/partition.h"
#include "replicas/shard_scrubber.h"

namespace moldau::replicas {

using runtime::task;

namespace {

ScrubSettings scrub_settings(const metadata::EffectiveConfig& keys) {
  return {metadata::node_integer(keys, "moldau.scrub.bytes.per.second"),
          metadata::node_integer(keys, "moldau.scrub.interval.ms")};
}

struct ShardFacts {
  int64_t last_pass_ms = INT64_MAX;
  struct Damage {
    std::string topic;
    int32_t partition = 0;
    uint64_t ranges = 0;
    uint64_t bytes = 0;
    int64_t offsets = 0;
  };
  std::vector<Damage> damaged;
};

ShardFacts look_at(const ShardScrubber& scrubber) {
  ShardFacts facts{.last_pass_ms = scrubber.last_pass_ms(), .damaged = {}};
  for (const auto& [key, partition] : scrubber.partitions()) {
    const storage::Log& log = partition->log();
    ShardFacts::Damage damage{log.topic(), log.partition()};
    for (const storage::QuarantinedRange& range : log.quarantined()) {
      ++damage.ranges;
      damage.bytes += range.size_bytes;
      damage.offsets += range.end_offset - range.first_offset;
    }
    if (damage.ranges > 0) facts.damaged.push_back(std::move(damage));
  }
  return facts;
}

}  // namespace

Scrubber::Scrubber(Replicas& replicas)
    : replicas_(replicas), parts_(replicas.environment.shards(), [this](const runtime::Shard& shard) {
        return std::make_unique<ShardScrubber>(replicas_.shards.of(shard), throttle_);
      }) {}
Scrubber::~Scrubber() = default;

task<void> Scrubber::start() {
  started_ = true;
  co_await broker_settings_changed(*replicas_.first_shard().image);
  co_await parts_.on_all([](ShardScrubber& part) { part.start(); });
}

task<void> Scrubber::stop() {
  started_ = false;
  co_await parts_.on_all([](ShardScrubber& part) { return part.stop(); });
}

task<void> Scrubber::removed(ReplicaShard& shard, PartitionKey key) { return of(shard).release(key); }

task<void> Scrubber::broker_settings_changed(const metadata::MetadataImage& image) {
  if (!started_) co_return;
  const ScrubSettings settings = scrub_settings(replicas_.effective_config(image));
  throttle_.set_bytes_per_second(static_cast<double>(settings.bytes_per_second));
  co_await parts_.on_all([settings](ShardScrubber& part) { part.take_settings(settings); });
}

task<std::vector<MetricFamily>> Scrubber::describe() {
  const std::vector<ShardFacts> of_shards = co_await parts_.on_all(look_at);
  const auto gauge = [](std::string name, std::string help) {
    return MetricFamily{.name = std::move(name), .help = std::move(help), .kind = MetricKind::gauge, .samples = {}};
  };
  MetricFamily age = gauge("moldau_scrub_seconds_since_last_pass",
                           "Seconds since the scrubber last finished a pass over all segments, or since startup.");
  MetricFamily partitions = gauge("moldau_quarantined_partitions", "Partitions with corrupt records.");
  MetricFamily ranges =
      gauge("moldau_quarantined_ranges", "Quarantined ranges in a partition, for which clients get CORRUPT_MESSAGE.");
  MetricFamily bytes = gauge("moldau_quarantined_bytes", "Bytes in quarantined ranges.");
  MetricFamily offsets = gauge("moldau_quarantined_offsets", "Offsets in quarantined ranges.");
  int64_t oldest_ms = INT64_MAX;
  double damaged = 0;
  for (const ShardFacts& shard : of_shards) {
    oldest_ms = std::min(oldest_ms, shard.last_pass_ms);
    for (const ShardFacts::Damage& damage : shard.damaged) {
      const MetricLabels labels{{"topic", damage.topic}, {"partition", std::to_string(damage.partition)}};
      ++damaged;
      ranges.samples.push_back({.labels = labels, .value = static_cast<double>(damage.ranges)});
      bytes.samples.push_back({.labels = labels, .value = static_cast<double>(damage.bytes)});
      offsets.samples.push_back({.labels = labels, .value = static_cast<double>(damage.offsets)});
    }
  }
  age.samples.push_back(
      {.value = static_cast<double>(std::max<int64_t>(replicas_.wall_clock_ms() - oldest_ms, 0)) / 1000});
  partitions.samples.push_back({.value = damaged});
  co_return std::vector<MetricFamily>{std::move(age), std::move(partitions), std::move(ranges), std::move(bytes),
                                      std::move(offsets)};
}

}  // namespace moldau::replicas
