// LogRateLimiter: rate-limits client-triggered log lines, so that no client can flood the log or crowd out another.
//
// Each distinct line is logged once per source per minute, and each source has its own quota of lines. Suppressed lines
// are counted and reported along with the first line of a later interval.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace moldau {

class LogRateLimiter {
 public:
  static constexpr int64_t interval_ms = 60'000;
  static constexpr size_t max_lines_per_source = 50;
  static constexpr size_t max_lines = 1000;  // across all sources

  // `now_ms` is monotonic.
  explicit LogRateLimiter(std::function<int64_t()> now_ms) : now_ms_(std::move(now_ms)) {}

  struct Suppressed {
    std::string source;  // empty: sources that had no line logged
    std::string line;    // empty: lines over the limit
    uint64_t count = 0;
  };
  // Returns the lines suppressed in an interval, once, after it has ended. Call before should_log().
  [[nodiscard]] std::vector<Suppressed> take_suppressed();
  [[nodiscard]] bool should_log(const std::string& source, const std::string& line);

 private:
  struct Source {
    std::map<std::string, uint64_t> repeats;  // repeat count by line
    uint64_t over_limit = 0;
  };

  std::function<int64_t()> now_ms_;
  int64_t interval_start_ms_ = 0;
  std::map<std::string, Source> sources_;
  size_t lines_ = 0;
  uint64_t untracked_lines_ = 0;
};

}  // namespace moldau
