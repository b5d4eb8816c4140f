#include "cli/doctor/metrics.h"

#include <fmt/format.h>

#include <utility>

namespace moldau::cli {

void DoctorMetrics::update(const doctor::ClusterSnapshot& snapshot, const doctor::Findings& findings) {
  MetricFamilies own;
  MetricFamily& finding_family = own.gauge("moldau_doctor_finding", "1 for each finding of moldau doctor.");
  std::vector<std::string> problems;
  for (const doctor::Finding& finding : findings) {
    MetricLabels labels{{"severity", std::string(name_of(finding.severity))},
                        {"pitfall", std::string(finding.pitfall)}};
    if (!finding.subject.topic.empty()) labels.emplace_back("topic", finding.subject.topic);
    if (finding.subject.partition >= 0) labels.emplace_back("partition", std::to_string(finding.subject.partition));
    if (!finding.subject.group.empty()) labels.emplace_back("group", finding.subject.group);
    finding_family.add(1, std::move(labels));
    if (finding.severity != doctor::Severity::notice) problems.push_back(finding.summary);
  }
  size_t skipped = 0;
  for (const auto& [reason, names] : snapshot.not_examined) {
    skipped += names.size();
    problems.push_back(fmt::format("not examined: {}: {}", *names.begin(), reason));
  }
  own.gauge("moldau_doctor_examination_timestamp_seconds", "Unix time at which the last doctor run completed.")
      .add(static_cast<double>(snapshot.now_ms) / 1000);
  own.gauge("moldau_doctor_not_examined",
            "Number of brokers, topics and groups skipped because they did not respond or access was denied.")
      .add(skipped);
  std::vector<MetricFamily> families;
  // Merges findings with identical labels, such as two config findings that each cover many topics.
  merge_metrics(families, own.take());
  const std::lock_guard lock(mutex_);
  families_ = std::move(families);
  problems_ = std::move(problems);
}

void DoctorMetrics::record_failure(const std::string& message) {
  const std::lock_guard lock(mutex_);
  problems_ = {"the cluster could not be examined: " + message};
}

std::vector<MetricFamily> DoctorMetrics::collect(http::MetricsGranularity) {
  const std::lock_guard lock(mutex_);
  return families_;
}

http::MetricsSource::Readiness DoctorMetrics::readiness() {
  const std::lock_guard lock(mutex_);
  return families_.empty() ? Readiness{.reason = "the first doctor run has not completed yet"}
                           : Readiness{.is_ready = true};
}

std::vector<std::string> DoctorMetrics::problems() {
  const std::lock_guard lock(mutex_);
  return problems_;
}

}  // namespace moldau::cli
