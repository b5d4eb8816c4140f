// Collects the anomalies found in one run, up to a limit per kind.
#pragma once

#include <fmt/format.h>

#include <map>
#include <utility>
#include <vector>

#include "checker/checker.h"

namespace moldau::sim {

class Findings {
 public:
  explicit Findings(size_t limit) : limit_(limit) {
    for (int i = 0; i < std::to_underlying(Anomaly::count); ++i) verdict_.checks[static_cast<Anomaly>(i)] = 0;
  }

  // Counts an occasion on which these anomalies would be found.
  void look_for(std::same_as<Anomaly> auto... anomalies) { (++verdict_.checks[anomalies], ...); }
  // For an anomaly that no history of this kind can show.
  void rule_out(Anomaly anomaly) { verdict_.checks.erase(anomaly); }

  template <class... Args>
  void add(Anomaly anomaly, fmt::format_string<Args...> format, Args&&... args) {
    if (counts_[anomaly]++ < limit_)
      verdict_.findings.push_back({anomaly, fmt::format(format, std::forward<Args>(args)...)});
  }
  [[nodiscard]] Verdict take() { return std::move(verdict_); }

 private:
  size_t limit_;
  std::map<Anomaly, size_t> counts_;
  Verdict verdict_;
};

}  // namespace moldau::sim
