// Broker metrics that are computed at scrape time instead of being updated continuously: log sizes and offsets, groups
// and consumer lag, and this node's view of the cluster. Callable from any thread.
#pragma once

#include <vector>

#include "base/metrics.h"
#include "broker/metrics/broker_stats.h"

namespace moldau::broker {

enum class SeriesGranularity : uint8_t { partitions, topics };

// Consumer lag is reported in records (high watermark minus committed offset) and in seconds (age of the max timestamp
// of the first unconsumed batch). With SeriesGranularity::topics, partition values are summed per topic.
[[nodiscard]] std::vector<MetricFamily> broker_metrics(const BrokerStats& stats, SeriesGranularity granularity);

// Adds metrics compatible with kafka_exporter. Each partition is reported only by its leader, and each topic only by
// the leader of partition 0, so that sums across brokers are correct.
void add_kafka_exporter_metrics(MetricFamilies& families, const BrokerStats& stats, SeriesGranularity granularity);

}  // namespace moldau::broker
