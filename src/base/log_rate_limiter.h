// LogRateLimiter: rate-limits client-triggered log lines, so that no client can flood the log or cause lines about
// other clients to be suppressed.
//
// Each distinct line is logged once per minute per source (such as a client address), and each source has its own quota
// of lines. Suppressed lines are counted, and the counts are reported along with the first line of a later interval.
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
  static constexpr size_t max_lines = 1000;  // per interval, across all sources

  // `now_ms` must read a monotonic clock.
  explicit LogRateLimiter(std::function<int64_t()> now_ms) : now_ms_(std::move(now_ms)) {}

  struct Suppressed {
    std::string source;  // empty for the total of all sources that had no line logged
    std::string line;    // empty for the total of all lines that exceeded a line limit
    uint64_t count = 0;
  };
  // If the current interval has ended, returns its suppressed lines and starts a new interval. Otherwise returns
  // nothing. Call this before should_log().
  [[nodiscard]] std::vector<Suppressed> take_suppressed();
  [[nodiscard]] bool should_log(const std::string& source, const std::string& line);

 private:
  struct Source {
    std::map<std::string, uint64_t> repeats;  // repeat count by line
    uint64_t over_limit_count = 0;
  };

  std::function<int64_t()> now_ms_;
  int64_t interval_start_ms_ = 0;
  std::map<std::string, Source> sources_;
  size_t logged_lines_ = 0;
  uint64_t untracked_lines_ = 0;
};

}  // namespace moldau
