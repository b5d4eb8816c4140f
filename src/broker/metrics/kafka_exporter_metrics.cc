#include <fmt/format.h>

#include <cmath>

#include "broker/metrics/log_metrics_builder.h"

namespace moldau::broker {

void add_kafka_exporter_metrics(MetricFamilies& families, const BrokerStats& stats, SeriesGranularity granularity) {
  const auto is_serving = [](const auto& broker) { return !broker.second->fenced; };
  families.gauge("kafka_brokers", "Active (unfenced) brokers in the cluster.")
      .add(std::ranges::count_if(stats.image->brokers, is_serving));
  if (const metadata::Broker* self = stats.image->find_broker(stats.broker_id);
      self != nullptr && !self->endpoints.empty())
    families.gauge("kafka_broker_info", "Always 1; the labels give this broker's id and address.")
        .add(1, {{"id", std::to_string(self->id)},
                 {"address", fmt::format("{}:{}", self->endpoints[0].host, self->endpoints[0].port)}});

  MetricFamily& partitions = families.gauge("kafka_topic_partitions", "Number of partitions in a topic.");
  for (const LogStats& log : all_logs(stats))
    if (log.is_leader && log.state->index == 0)
      partitions.add(log.topic->partitions.size(), {{"topic", log.topic->name}});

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

  MetricFamily& offsets =
      families.gauge("kafka_consumergroup_current_offset_sum", "Sum of a group's committed offsets in a topic.");
  MetricFamily& lags =
      families.gauge("kafka_consumergroup_lag_sum", "Total consumer lag of a group in a topic, in records.");
  for (const GroupOffset& offset : stats.offsets) {
    // Offsets of the same group and topic are contiguous.
    const MetricLabels labels{{"consumergroup", offset.group}, {"topic", offset.topic}};
    if (offsets.samples.empty() || offsets.samples.back().labels != labels) {
      offsets.add(0, labels);
      lags.add(0, labels);
    }
    offsets.samples.back().value += static_cast<double>(offset.offset);
    lags.samples.back().value += offset.lag ? static_cast<double>(offset.lag->records) : std::nan("");
  }
  // Without one of its partitions, a sum would be too small.
  std::erase_if(lags.samples, [](const MetricSample& sum) { return std::isnan(sum.value); });
}

}  // namespace moldau::broker
