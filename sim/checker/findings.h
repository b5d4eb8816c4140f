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
  explicit Findings(size_t limit) : limit_(limit) {}

  template <class... Args>
  void add(Anomaly anomaly, fmt::format_string<Args...> format, Args&&... args) {
    if (counts_[anomaly]++ < limit_) found_.push_back({anomaly, fmt::format(format, std::forward<Args>(args)...)});
  }
  [[nodiscard]] std::vector<Finding> take() { return std::move(found_); }

 private:
  size_t limit_;
  std::map<Anomaly, size_t> counts_;
  std::vector<Finding> found_;
};

}  // namespace moldau::sim
