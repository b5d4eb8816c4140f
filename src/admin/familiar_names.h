// Gives metrics the names under which dashboards and alerts for Apache Kafka look for them: those of kafka_exporter,
// and those that the JMX exporter makes of Kafka's beans in lower case.
#pragma once

#include <vector>

#include "base/metrics.h"

namespace moldau::admin {

// Adds a copy of each family that has such a name.
void add_familiar_names(std::vector<MetricFamily>& families);

}  // namespace moldau::admin
