// Converts metrics to Prometheus's text format 0.0.4, with prometheus-cpp's serializer. Thread-safe.
#pragma once

#include <string>
#include <vector>

#include "base/metrics.h"

namespace moldau::http {

// Histograms are converted to seconds, so their names should end in _seconds. To keep the output short, only every
// other bucket is included, starting at 32 µs. Omits families without samples.
[[nodiscard]] std::string metrics_text(const std::vector<MetricFamily>& families);

}  // namespace moldau::http
