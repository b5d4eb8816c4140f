#include "http/sum_partitions.h"

#include <algorithm>
#include <map>

namespace moldau::http {

namespace {

bool is_partition(const MetricLabels::value_type& label) { return label.first == "partition"; }

}  // namespace

void sum_partitions(MetricFamily& family) {
  const bool use_max = family.name.ends_with("_seconds") || family.name.ends_with("_ratio");
  std::map<MetricLabels, size_t> indexes;
  std::vector<MetricSample> sums;
  for (MetricSample& sample : family.samples) {
    std::erase_if(sample.labels, is_partition);
    const auto [entry, is_new] = indexes.try_emplace(sample.labels, sums.size());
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
  for (MetricFamily& family : families) {
    const bool has_partition_label = std::ranges::any_of(
        family.samples, [](const MetricSample& sample) { return std::ranges::any_of(sample.labels, is_partition); });
    if (has_partition_label) sum_partitions(family);
  }
}

}  // namespace moldau::http
