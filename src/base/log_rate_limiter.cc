#include "base/log_rate_limiter.h"

#include <utility>

namespace moldau {

std::vector<LogRateLimiter::Suppressed> LogRateLimiter::take_suppressed() {
  const int64_t now = now_ms_();
  if (now - interval_start_ms_ < interval_ms) return {};
  std::vector<Suppressed> suppressed;
  for (const auto& [name, source] : sources_) {
    for (const auto& [line, count] : source.repeats)
      if (count > 0) suppressed.push_back({.source = name, .line = line, .count = count});
    if (source.over_limit_count > 0)
      suppressed.push_back({.source = name, .line = {}, .count = source.over_limit_count});
  }
  if (untracked_lines_ > 0) suppressed.push_back({.source = {}, .line = {}, .count = untracked_lines_});
  sources_.clear();
  logged_lines_ = 0;
  untracked_lines_ = 0;
  interval_start_ms_ = now;
  return suppressed;
}

bool LogRateLimiter::should_log(const std::string& source, const std::string& line) {
  const auto it = sources_.find(source);
  if (it != sources_.end()) {
    Source& found = it->second;
    if (const auto duplicate = found.repeats.find(line); duplicate != found.repeats.end()) {
      ++duplicate->second;
      return false;
    }
    if (found.repeats.size() == max_lines_per_source || logged_lines_ == max_lines) {
      ++found.over_limit_count;
      return false;
    }
  } else if (logged_lines_ == max_lines) {
    ++untracked_lines_;
    return false;
  }
  ++logged_lines_;
  sources_[source].repeats.emplace(line, 0);
  return true;
}

}  // namespace moldau
