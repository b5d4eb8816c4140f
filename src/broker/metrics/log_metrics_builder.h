// LogMetricsBuilder builds metric families from log statistics, with one series per partition or per topic.
#pragma once

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "broker/metrics/broker_metrics.h"

namespace moldau::broker {

class LogMetricsBuilder {
 public:
  // Appends to `families`. Includes only the logs for which `filter(log)` is true.
  template <class Filter>
  LogMetricsBuilder(MetricFamilies& families, const BrokerStats& stats, SeriesGranularity granularity, Filter filter)
      : families_(families), granularity_(granularity) {
    for (const LogStats& log : all_logs(stats))
      if (filter(log)) logs_.push_back(&log);
    // The per-shard lists are concatenated, so a topic's partitions are not yet contiguous.
    if (granularity == SeriesGranularity::topics) std::ranges::sort(logs_, {}, &LogStats::topic);
  }

  template <class ValueOf>
  void add(std::string name, std::string help, ValueOf value_of, MetricKind kind = MetricKind::gauge) {
    MetricFamily& metric = families_.gauge(std::move(name), std::move(help));
    metric.kind = kind;
    const metadata::Topic* last = nullptr;
    for (const LogStats* log : logs_) {
      if (granularity_ == SeriesGranularity::partitions || log->topic != last) {
        MetricSample& sample = metric.samples.emplace_back(MetricSample{.labels = {{"topic", log->topic->name}}});
        if (granularity_ == SeriesGranularity::partitions)
          sample.labels.emplace_back("partition", std::to_string(log->state->index));
        last = log->topic;
      }
      metric.samples.back().value += static_cast<double>(value_of(*log));
    }
  }

 private:
  MetricFamilies& families_;
  SeriesGranularity granularity_;
  std::vector<const LogStats*> logs_;
};

}  // namespace moldau::broker
