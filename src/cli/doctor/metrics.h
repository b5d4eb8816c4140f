// Serves the doctor's findings as Prometheus metrics.
//
// Thread-safe: updated on the shard that runs the doctor, and read on the HTTP server's thread.
#pragma once

#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "doctor/detectors/detectors.h"
#include "http/http_server.h"

namespace moldau::cli {

class DoctorMetrics final : public http::MetricsSource {
 public:
  void update(const doctor::ClusterSnapshot& snapshot, const doctor::Findings& findings);

  // The findings stay, with their timestamp, but /health fails.
  void record_failure(const std::string& message);

  std::vector<MetricFamily> collect(http::MetricsGranularity detail) override;
  Readiness readiness() override;
  std::vector<std::string> problems() override;

 private:
  std::mutex mutex_;
  std::vector<MetricFamily> families_;  // empty until the first doctor run completes
  std::vector<std::string> problems_;
};

}  // namespace moldau::cli
