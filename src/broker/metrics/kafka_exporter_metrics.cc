#include <fmt/format.h>

#include "broker/metrics/log_metrics_builder.h"

namespace moldau::broker {

void add_kafka_exporter_metrics(std::vector<MetricFamily>& families, const BrokerStats& stats,
                                SeriesGranularity granularity) {
  const auto gauge = [&families](std::string name, std::string help) -> MetricFamily& {
    return families.emplace_back(
        MetricFamily{.name = std::move(name), .help = std::move(help), .kind = MetricKind::gauge, .samples = {}});
  };
  const auto is_serving = [](const auto& broker) { return !broker.second->fenced; };
  gauge("kafka_brokers", "Active (unfenced) brokers in the cluster.")
      .samples.push_back({.value = static_cast<double>(std::ranges::count_if(stats.image->brokers, is_serving))});
  if (const metadata::Broker* self = stats.image->find_broker(stats.broker_id);
      self != nullptr && !self->endpoints.empty())
    gauge("kafka_broker_info", "Always 1; the labels give this broker's id and address.")
        .samples.push_back(
            {.labels = {{"id", std::to_string(self->id)},
                        {"address", fmt::format("{}:{}", self->endpoints[0].host, self->endpoints[0].port)}},
             .value = 1});

  MetricFamily& partitions = gauge("kafka_topic_partitions", "Number of partitions in a topic.");
  for (const LogStats& log : all_logs(stats))
    if (log.is_leader && log.state->index == 0)
      partitions.samples.push_back(
          {.labels = {{"topic", log.topic->name}}, .value = static_cast<double>(log.topic->partitions.size())});

  LogMetricsBuilder logs(families, stats, granularity, [](const LogStats& log) { return log.is_leader; });
  logs.add("kafka_topic_partition_current_offset", "High watermark of a partition.",
           [](const LogStats& log) { return log.high_watermark; });
  logs.add("kafka_topic_partition_oldest_offset", "Log start offset of a partition.",
           [](const LogStats& log) { return log.start_offset; });
  logs.add("kafka_topic_partition_leader_is_preferred", "1 if a partition is led by its preferred replica.",
           [](const LogStats& log) { return log.state->replicas.front() == log.state->leader; });
  logs.add("kafka_topic_partition_replicas", "Number of replicas of a partition.",
           [](const LogStats& log) { return log.state->replicas.size(); });
  logs.add("kafka_topic_partition_in_sync_replica", "Number of in-sync replicas of a partition.",
           [](const LogStats& log) { return log.state->isr.size(); });
  logs.add("kafka_topic_partition_under_replicated_partition", "1 if a partition is under-replicated.",
           [](const LogStats& log) { return log.is_under_replicated; });
  if (granularity == SeriesGranularity::partitions)
    logs.add("kafka_topic_partition_leader", "Broker id of a partition's leader.",
             [](const LogStats& log) { return log.state->leader; });

  MetricFamily offsets{"kafka_consumergroup_current_offset_sum",
                       "Sum of a group's committed offsets in a topic.",
                       MetricKind::gauge,
                       {}};
  MetricFamily lags{
      "kafka_consumergroup_lag_sum", "Total consumer lag of a group in a topic, in records.", MetricKind::gauge, {}};
  for (const GroupOffset& offset : stats.offsets) {
    // Offsets of the same group and topic are contiguous.
    const MetricLabels labels{{"consumergroup", offset.group}, {"topic", offset.topic}};
    if (offsets.samples.empty() || offsets.samples.back().labels != labels) {
      offsets.samples.push_back({.labels = labels});
      lags.samples.push_back({.labels = labels});
    }
    offsets.samples.back().value += static_cast<double>(offset.offset);
    lags.samples.back().value += static_cast<double>(offset.lag ? offset.lag->records : 0);
  }
  families.push_back(std::move(offsets));
  families.push_back(std::move(lags));
}

}  // namespace moldau::broker
