// A client-reported metric, in the form that /metrics exposes.
#pragma once

#include <string>
#include <vector>

#include "base/metrics.h"

namespace moldau::telemetry {

struct ReportedMetric {
  std::string name;  // Prometheus name, such as kafka_client_producer_record_send_total
  MetricKind kind = MetricKind::gauge;
  MetricLabels labels;
  double value = 0;
};

struct Report {
  std::vector<ReportedMetric> metrics;
  size_t dropped = 0;  // metrics dropped because of a limit or an unsupported type
};

}  // namespace moldau::telemetry
