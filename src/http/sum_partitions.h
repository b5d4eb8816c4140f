// Aggregates per-partition series by topic, for nodes with more partitions than Prometheus should store.
#pragma once

#include <vector>

#include "base/metrics.h"

namespace moldau::http {

// Whether the name ends in _seconds or _ratio.
[[nodiscard]] bool is_aggregated_by_maximum(const MetricFamily& family);

// Removes the `partition` label and sums samples whose remaining labels match. For metrics whose names end in _seconds
// or _ratio, takes the maximum instead of the sum.
void sum_partitions(MetricFamily& family);
void sum_partitions(std::vector<MetricFamily>& families);

}  // namespace moldau::http
