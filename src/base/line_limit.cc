#include "base/line_limit.h"

#include <utility>

namespace moldau {

std::vector<LineLimit::HeldBack> LineLimit::take_held_back() {
  const int64_t now = now_ms_();
  if (now - interval_began_ms_ < interval_ms) return {};
  std::vector<HeldBack> all;
  for (const auto& [name, source] : sources_) {
    for (const auto& [line, times] : source.again)
      if (times > 0) all.push_back({.source = name, .line = line, .times = times});
    if (source.others > 0) all.push_back({.source = name, .line = {}, .times = source.others});
  }
  if (of_other_sources_ > 0) all.push_back({.source = {}, .line = {}, .times = of_other_sources_});
  sources_.clear();
  lines_ = 0;
  of_other_sources_ = 0;
  interval_began_ms_ = now;
  return all;
}

bool LineLimit::admits(const std::string& source, const std::string& line) {
  const auto known = sources_.find(source);
  if (known != sources_.end()) {
    Source& found = known->second;
    if (const auto same = found.again.find(line); same != found.again.end()) {
      ++same->second;
      return false;
    }
    if (found.again.size() == max_lines_of_source || lines_ == max_lines) {
      ++found.others;
      return false;
    }
  } else if (lines_ == max_lines) {
    ++of_other_sources_;
    return false;
  }
  ++lines_;
  sources_[source].again.emplace(line, 0);
  return true;
}

}  // namespace moldau
