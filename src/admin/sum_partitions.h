// Reduces the series of partitions to one for each topic, for nodes with more partitions than Prometheus should store.
#pragma once

#include <vector>

#include "base/metrics.h"

namespace moldau::admin {

// Removes the label `partition` and adds up what has the same labels then. Of seconds and ratios, the highest counts.
void sum_partitions(MetricFamily& family);
void sum_partitions(std::vector<MetricFamily>& families);

}  // namespace moldau::admin
