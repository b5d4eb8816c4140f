#include "http/sum_partitions.h"

#include <algorithm>
#include <string>
#include <unordered_map>

namespace moldau::http {

namespace {

bool is_partition(const MetricLabels::value_type& label) { return label.first == "partition"; }

}  // namespace

bool is_aggregated_by_maximum(const MetricFamily& family) {
  return family.name.ends_with("_seconds") || family.name.ends_with("_ratio");
}

void sum_partitions(MetricFamily& family) {
  // All samples of a family have the same label names.
  if (family.samples.empty() || std::ranges::none_of(family.samples.front().labels, is_partition)) return;
  const bool use_max = is_aggregated_by_maximum(family);
  std::unordered_map<std::string, size_t> indexes(family.samples.size());
  std::vector<MetricSample> sums;
  sums.reserve(family.samples.size());
  std::string key;
  for (MetricSample& sample : family.samples) {
    std::erase_if(sample.labels, is_partition);
    key.clear();
    for (const auto& [name, value] : sample.labels) key.append(name).append(1, '\0').append(value).append(1, '\0');
    const auto [entry, is_new] = indexes.try_emplace(key, sums.size());
    if (is_new) {
      sums.push_back(std::move(sample));
      continue;
    }
    double& value = sums[entry->second].value;
    value = use_max ? std::max(value, sample.value) : value + sample.value;
  }
  family.samples = std::move(sums);
}

void sum_partitions(std::vector<MetricFamily>& families) {
  for (MetricFamily& family : families) sum_partitions(family);
}

}  // namespace moldau::http
