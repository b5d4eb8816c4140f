#include "replicas/maintenance/replica_mover.h"

#include <ranges>

#include "replicas/directories/directory_set.h"

namespace moldau::replicas {

using runtime::task;

static constexpr const char* rate_key = "replica.alter.log.dirs.io.max.bytes.per.second";

ReplicaMover::ReplicaMover(Replicas& replicas, MoveDependencies dependencies)
    : replicas_(replicas), per_shard_(replicas.environment.shards(), [this, dependencies](const runtime::Shard& shard) {
        return std::make_unique<ShardMover>(replicas_.shards.of(shard), throttle_, dependencies);
      }) {}
ReplicaMover::~ReplicaMover() = default;

task<void> ReplicaMover::start() {
  co_await per_shard_.on_all([](ShardMover& mover) { mover.start(); });
}

task<void> ReplicaMover::stop() {
  co_await per_shard_.on_all([](ShardMover& mover) { return mover.stop(); });
}

task<void> ReplicaMover::broker_settings_changed(const metadata::MetadataImage& image) {
  throttle_.set_bytes_per_second(static_cast<double>(replicas_.dynamic_rate(image, rate_key)));
  co_await per_shard_.on_all([](ShardMover& mover) { mover.throttle_changed(); });
}

task<std::vector<MetricFamily>> ReplicaMover::collect_metrics() {
  const auto per_shard = co_await per_shard_.on_all([](const ShardMover& mover) {
    std::vector<std::pair<MetricLabels, int64_t>> shard_lags;
    for (const ShardMover::MoveStatus& move : mover.moves()) {
      MetricLabels labels = partition_labels(move.future->topic(), move.future->partition());
      labels.emplace_back("directory", move.future->log_dir());
      shard_lags.emplace_back(std::move(labels), move.lag);
    }
    return shard_lags;
  });
  MetricFamilies families;
  MetricFamily& lags = families.gauge("moldau_future_replica_lag_records",
                                      "Number of records by which a future replica lags the current log.");
  for (const auto& [labels, records] : per_shard | std::views::join) lags.add(records, labels);
  MetricFamily& offline = families.gauge("moldau_log_directory_offline", "1 for a log directory that has failed.");
  MetricFamily& cordoned = families.gauge("moldau_log_directory_cordoned",
                                          "1 for a cordoned log directory, which accepts no new partitions.");
  MetricFamily& states = families.gauge("moldau_log_directory_state", "1 for the state that a log directory is in.");
  MetricFamily& losses =
      families.gauge("moldau_log_directory_lost_records", "1 from a loss of records until moldau.lost is deleted.");
  for (const auto& directory : replicas_.directories->directories()) {
    losses.add(!directory->files->losses().is_empty(), {{"directory", directory->path()}});
    states.add(1, {{"directory", directory->path()}, {"state", std::string(name_of(directory->state()))}});
    offline.add(directory->is_offline(), {{"directory", directory->path()}});
    cordoned.add(directory->is_cordoned.load(), {{"directory", directory->path()}});
  }
  families.gauge("moldau_offline_log_directories", "Log directories that have failed.")
      .add(std::ranges::count(offline.samples, 1.0, &MetricSample::value));
  co_return families.take();
}

}  // namespace moldau::replicas
