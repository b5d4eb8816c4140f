// Aggregates per-partition series by topic, for nodes with more partitions than Prometheus should store.
#pragma once

#include <vector>

#include "base/metrics.h"

namespace moldau::http {

// Removes the `partition` label and sums samples whose remaining labels match. Seconds and ratios use the maximum
// instead.
void sum_partitions(MetricFamily& family);
void sum_partitions(std::vector<MetricFamily>& families);

}  // namespace moldau::http
