// The metrics of a broker that are measured on request, not counted as things happen: sizes and offsets of logs, groups
// and their lag, the cluster as this node sees it. On any thread.
#pragma once

#include <vector>

#include "base/metrics.h"
#include "broker/broker_facts.h"

namespace moldau::broker {

enum class SeriesOf : uint8_t { partitions, topics };

// A group's lag is given in records (high watermark minus committed offset) and in seconds (age of the first unread
// batch, by its newest timestamp). With SeriesOf::topics, the values of a topic's logs are added up.
[[nodiscard]] std::vector<MetricFamily> broker_metrics(const BrokerFacts& facts, SeriesOf series);

// Adds what kafka_exporter tells of a cluster, under its names. Each partition is there at one broker only, its leader,
// and each topic at the leader of its first partition, so that sums over all brokers are right.
void add_like_kafka_exporter(std::vector<MetricFamily>& all, const BrokerFacts& facts, SeriesOf series);

}  // namespace moldau::broker
