// LogFamilies builds metric families from log statistics, with one series per partition or per topic.
#pragma once

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "broker/broker_metrics.h"

namespace moldau::broker {

class LogFamilies {
 public:
  // Appends to `families`. Includes only the logs for which `filter(log)` is true.
  template <class Wanted>
  LogFamilies(std::vector<MetricFamily>& all, const BrokerFacts& facts, SeriesOf series, Wanted wanted)
      : all_(all), series_(series) {
    for (const LogFacts& log : all_logs(facts))
      if (wanted(log)) logs_.push_back(&log);
    // The per-shard lists are concatenated, so a topic's partitions are not yet contiguous.
    if (series == SeriesOf::topics) std::ranges::sort(logs_, {}, &LogFacts::topic);
  }

  template <class ValueOf>
  void add(std::string name, std::string help, ValueOf value_of) {
    MetricFamily& to = all_.emplace_back(
        MetricFamily{.name = std::move(name), .help = std::move(help), .kind = MetricKind::gauge, .samples = {}});
    const metadata::Topic* last = nullptr;
    for (const LogFacts* log : logs_) {
      if (series_ == SeriesOf::partitions || log->topic != last) {
        MetricSample& sample = to.samples.emplace_back(MetricSample{.labels = {{"topic", log->topic->name}}});
        if (series_ == SeriesOf::partitions)
          sample.labels.emplace_back("partition", std::to_string(log->described->index));
        last = log->topic;
      }
      to.samples.back().value += static_cast<double>(value_of(*log));
    }
  }

 private:
  std::vector<MetricFamily>& all_;
  SeriesOf series_;
  std::vector<const LogFacts*> logs_;
};

}  // namespace moldau::broker
