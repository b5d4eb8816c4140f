// SeriesLimiter: bounds the series that a scrape has for topics and groups, however many there are.
//
// It keeps the topics and groups that matter most, and aggregates the rest under the name "(other)", so that sums and
// maximums over a metric stay correct. It remembers its choice, to change it rarely, and the counters of the last
// scrape. Owned by the HTTP server and used on the thread that collects metrics.
#pragma once

#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "base/metrics.h"

namespace moldau::http {

inline constexpr std::string_view other_label_value = "(other)";

struct SeriesLimits {
  size_t topics = 1000;
  size_t group_series = 20'000;
};

class SeriesLimiter {
 public:
  explicit SeriesLimiter(SeriesLimits limits = {}) : limits_(limits) {}

  // Topics with a problem come first, and then those with the most bytes stored and transferred. Groups that are more
  // than a minute behind come first, and then those with members. Before it omits a group, the limiter sums the
  // partitions of all groups. Adds moldau_metrics_omitted. The metrics of clients and of the doctor are left alone.
  void apply(std::vector<MetricFamily>& families);

 private:
  using Names = std::unordered_set<std::string>;

  // The sum of the omitted topics' counters would fall when a topic leaves them, which Prometheus takes for a restart.
  // So the counter of "(other)" accumulates their increases.
  struct OtherCounter {
    std::unordered_map<std::string, double> last_by_topic;
    double value = 0;
  };

  size_t limit_topics(const std::vector<MetricFamily*>& families);
  size_t limit_groups(const std::vector<MetricFamily*>& families);
  double advance_counter(const MetricFamily& family, const Names& kept);

  SeriesLimits limits_;
  Names kept_topics_;
  Names kept_groups_;
  std::unordered_map<std::string, OtherCounter> counters_;  // by metric name
};

}  // namespace moldau::http
