#include "replicas/maintenance/replica_mover.h"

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
  struct Lag {
    MetricLabels labels;
    double records = 0;
  };
  const std::vector<std::vector<Lag>> per_shard = co_await per_shard_.on_all([](const ShardMover& mover) {
    std::vector<Lag> shard_lags;
    for (const ShardMover::MoveStatus& move : mover.moves())
      shard_lags.push_back({{{"topic", move.future->topic()},
                             {"partition", std::to_string(move.future->partition())},
                             {"directory", move.future->log_dir()}},
                            static_cast<double>(move.lag)});
    return shard_lags;
  });
  const auto gauge = [](std::string name, std::string help) {
    return MetricFamily{.name = std::move(name), .help = std::move(help), .kind = MetricKind::gauge, .samples = {}};
  };
  MetricFamily lags =
      gauge("moldau_future_replica_lag_records", "Number of records by which a future replica lags the current log.");
  for (const auto& shard : per_shard)
    for (const Lag& lag : shard) lags.samples.push_back({.labels = lag.labels, .value = lag.records});
  MetricFamily offline = gauge("moldau_log_directory_offline", "1 for a log directory that has failed.");
  MetricFamily offline_total = gauge("moldau_offline_log_directories", "Log directories that have failed.");
  MetricFamily cordoned =
      gauge("moldau_log_directory_cordoned", "1 for a cordoned log directory, which accepts no new partitions.");
  MetricFamily states = gauge("moldau_log_directory_state", "1 for the state that a log directory is in.");
  double offline_count = 0;
  for (const auto& directory : replicas_.directories->directories()) {
    states.samples.push_back(
        {.labels = {{"directory", directory->path()}, {"state", std::string(name_of(directory->state()))}},
         .value = 1});
    offline_count += directory->is_offline() ? 1 : 0;
    offline.samples.push_back(
        {.labels = {{"directory", directory->path()}}, .value = directory->is_offline() ? 1.0 : 0.0});
    cordoned.samples.push_back(
        {.labels = {{"directory", directory->path()}}, .value = directory->is_cordoned ? 1.0 : 0.0});
  }
  offline_total.samples.push_back({.value = offline_count});
  std::vector<MetricFamily> families;
  for (MetricFamily* family : {&lags, &offline, &offline_total, &cordoned, &states})
    families.push_back(std::move(*family));
  co_return families;
}

}  // namespace moldau::replicas
