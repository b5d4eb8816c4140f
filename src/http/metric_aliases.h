// Metric aliases for existing Apache Kafka dashboards and alerts: the names used by kafka_exporter, and the lowercase
// names that the JMX exporter derives from Kafka's MBeans.
#pragma once

#include <vector>

#include "base/metrics.h"

namespace moldau::http {

// Appends a renamed copy of each metric family that has an alias.
void add_metric_aliases(std::vector<MetricFamily>& families);

}  // namespace moldau::http
