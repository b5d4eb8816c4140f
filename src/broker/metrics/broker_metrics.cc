#include "broker/metrics/broker_metrics.h"

#include "broker/metrics/log_metrics_builder.h"

namespace moldau::broker {

namespace {

void add_log_metrics(MetricFamilies& families, const BrokerStats& stats, SeriesGranularity granularity) {
  LogMetricsBuilder logs(families, stats, granularity, [](const LogStats&) { return true; });
  logs.add("moldau_log_size_bytes", "Total size of a partition's log segments.",
           [](const LogStats& log) { return log.size_bytes; });
  logs.add("moldau_log_start_offset", "Log start offset of a partition.",
           [](const LogStats& log) { return log.start_offset; });
  logs.add("moldau_log_end_offset", "Log end offset of a partition.",
           [](const LogStats& log) { return log.end_offset; });
  logs.add(
      "moldau_log_unstable_records",
      "Offsets between the last stable offset and the high watermark, not yet visible to read_committed consumers.",
      [](const LogStats& log) { return log.unstable_records; });
  logs.add("moldau_log_segments", "Number of log segments in a partition.",
           [](const LogStats& log) { return log.segments; });

  logs.add(
      "moldau_partition_received_bytes_total", "Bytes appended by clients.",
      [](const LogStats& log) { return log.received_bytes; }, MetricKind::counter);
  logs.add(
      "moldau_partition_records_total", "Records appended.", [](const LogStats& log) { return log.received_records; },
      MetricKind::counter);
  logs.add(
      "moldau_partition_sent_bytes_total", "Bytes fetched by clients.",
      [](const LogStats& log) { return log.sent_bytes; }, MetricKind::counter);
  // Apache Kafka's per-partition metrics, under their JMX exporter names.
  LogMetricsBuilder leader_logs(families, stats, granularity, [](const LogStats& log) { return log.is_leader; });
  leader_logs.add("kafka_cluster_partition_replicascount", "Number of replicas of a partition.",
                  [](const LogStats& log) { return log.state->replicas.size(); });
  leader_logs.add("kafka_cluster_partition_underminisr",
                  "1 if the ISR is below min.insync.replicas, so acks=all writes are rejected.",
                  [](const LogStats& log) { return log.is_under_min_isr; });
  leader_logs.add("kafka_cluster_partition_atminisr",
                  "1 if the ISR is at min.insync.replicas, so losing one more replica will block acks=all writes.",
                  [](const LogStats& log) { return log.is_at_min_isr; });
}

void add_partition_counts(MetricFamilies& families, const BrokerStats& stats) {
  families.gauge("moldau_partitions", "Partition replicas hosted by this broker.").add(stats.replicas.all);
  families.gauge("moldau_sleeping_partitions", "Replicas on this broker whose logs are closed or not created yet.")
      .add(stats.replicas.sleeping);
  families.gauge("moldau_sleeping_log_size_bytes", "Total size of the logs of those replicas.")
      .add(stats.replicas.sleeping_bytes);
  families.gauge("moldau_leader_partitions", "Partitions that this broker leads.").add(stats.replicas.leaders);
  families
      .gauge("moldau_under_replicated_partitions", "Partitions led by this broker that have a replica outside the ISR.")
      .add(stats.replicas.under_replicated);
  families
      .gauge("moldau_under_min_isr_partitions",
             "Partitions led by this broker that reject acks=all writes because the ISR is smaller than "
             "min.insync.replicas.")
      .add(stats.replicas.under_min_isr);
}

// Cluster-wide metrics, reported by controllers.
void add_cluster_metrics(MetricFamilies& families, const BrokerStats& stats) {
  const metadata::MetadataImage& image = *stats.image;
  const auto fenced = std::ranges::count_if(image.brokers, [](const auto& broker) { return broker.second->fenced; });
  families.gauge("moldau_active_controller", "1 on the active controller.").add(stats.is_active_controller);
  families.gauge("moldau_missing_voters", "Voters that have not fetched from this active controller for 10 s.")
      .add(stats.missing_voters);
  families.gauge("moldau_active_brokers", "Active (unfenced) brokers in the cluster.")
      .add(static_cast<int64_t>(image.brokers.size()) - fenced);
  families.gauge("moldau_fenced_brokers", "Fenced brokers in the cluster: down, isolated or full.").add(fenced);
  families.gauge("moldau_cluster_topics", "Topics in the cluster.").add(image.topics_by_id.size());
  families.gauge("moldau_cluster_partitions", "Partitions in the cluster.").add(image.partition_count);
  families.gauge("moldau_offline_partitions", "Partitions in the cluster that have no leader.")
      .add(image.totals.offline);
  families
      .gauge("moldau_not_preferred_leaders", "Partitions in the cluster that are not led by their preferred replica.")
      .add(image.totals.not_preferred);
}

void add_group_metrics(MetricFamilies& families, const BrokerStats& stats) {
  const auto add = [&](std::string name, std::string help, auto value_of) {
    MetricFamily& metric = families.gauge(std::move(name), std::move(help));
    for (const GroupOffset& offset : stats.offsets)
      if (const std::optional<double> value = value_of(offset))
        metric.add(*value,
                   {{"group", offset.group}, {"topic", offset.topic}, {"partition", std::to_string(offset.partition)}});
  };
  using Value = std::optional<double>;
  add("moldau_group_committed_offset", "Committed offset of a group.",
      [](const GroupOffset& offset) -> Value { return static_cast<double>(offset.offset); });
  add("moldau_group_lag_records", "Consumer lag of a group, in records.", [](const GroupOffset& offset) {
    return offset.lag ? Value(static_cast<double>(offset.lag->records)) : std::nullopt;
  });
  add("moldau_group_lag_seconds", "Consumer lag of a group, as the time since the first unconsumed record arrived.",
      [](const GroupOffset& offset) { return offset.lag ? Value(offset.lag->seconds) : std::nullopt; });
  MetricFamily& groups = families.gauge("moldau_groups", "Groups by type and state.");
  for (const auto& [kind, count] : stats.groups.groups)
    groups.add(count, {{"type", std::string(kind.first)}, {"state", std::string(kind.second)}});
  MetricFamily& members = families.gauge("moldau_group_members", "Number of members in a group.");
  for (const auto& [group, count] : stats.members) members.add(count, {{"group", group}});
  families.gauge("moldau_group_series_omitted", "Offsets and groups omitted from this scrape to limit memory use.")
      .add(stats.omitted_group_series);
  families.gauge("moldau_group_rebalances", "Rebalances since this node became the groups' coordinator.")
      .add(stats.groups.rebalances);
}

void add_transaction_metrics(MetricFamilies& families, const TransactionStats& stats, int64_t now_ms) {
  using transactions::TransactionState;
  MetricFamily& by_state =
      families.gauge("moldau_transactions", "Transactional ids that this node coordinates, by state.");
  for (int8_t i = 0; i <= static_cast<int8_t>(TransactionState::complete_abort); ++i) {
    const auto state = static_cast<TransactionState>(i);
    const auto count = stats.by_state.find(state);
    by_state.add(count == stats.by_state.end() ? 0.0 : static_cast<double>(count->second),
                 {{"state", std::string(name_of(state))}});
  }
  const int64_t age_ms = stats.oldest_start_ms == INT64_MAX ? 0 : std::max<int64_t>(now_ms - stats.oldest_start_ms, 0);
  families.gauge("moldau_transactions_oldest_open_seconds", "Age of the oldest open transaction.")
      .add(static_cast<double>(age_ms) / 1000);
}

void add_log_dir_metrics(MetricFamilies& families, const std::vector<DirectoryStats>& directories) {
  MetricFamily& last_shutdowns =
      families.gauge("moldau_log_directory_last_stop", "Type of the previous shutdown, by log directory.");
  MetricFamily& sizes =
      families.gauge("moldau_log_directory_size_bytes", "Total size of a log directory's file system.");
  MetricFamily& free_space =
      families.gauge("moldau_log_directory_free_bytes", "Free space in a log directory's file system.");
  for (const DirectoryStats& directory : directories) {
    last_shutdowns.add(1, {{"directory", directory.path}, {"how", directory.last_shutdown}});
    if (!directory.space) continue;
    const MetricLabels labels{{"directory", directory.path}};
    sizes.add(directory.space->total_bytes, labels);
    free_space.add(directory.space->free_bytes, labels);
  }
}

}  // namespace

std::vector<MetricFamily> broker_metrics(const BrokerStats& stats, SeriesGranularity granularity) {
  MetricFamilies families;
  families.gauge("moldau_memory_alarm", "Memory alarm level, from 0 (none) to 3.")
      .add(std::to_underlying(stats.memory_alarm));
  families
      .gauge("moldau_clock_ahead_seconds",
             "Size of a forward wall clock jump, in seconds; 0 while the node trusts the clock.")
      .add(static_cast<double>(stats.clock_ahead_ms) / 1000);
  families.gauge("moldau_metadata_offset", "Offset of the newest metadata record that this node has applied.")
      .add(stats.image->offset.value());
  if (stats.is_controller) add_cluster_metrics(families, stats);
  add_log_dir_metrics(families, stats.directories);
  add_partition_counts(families, stats);
  add_log_metrics(families, stats, granularity);
  add_kafka_exporter_metrics(families, stats, granularity);
  add_group_metrics(families, stats);
  add_transaction_metrics(families, stats.transactions, stats.wall_clock_ms);
  return families.take();
}

}  // namespace moldau::broker
