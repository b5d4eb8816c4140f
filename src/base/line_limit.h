// LineLimit: which of the lines that clients can provoke go to the log, so that no client fills it or hides another.
//
// Within a minute, each line passes once, and each source has a number of lines of its own. What was held back is
// counted and told with the first line of a later minute.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace moldau {

class LineLimit {
 public:
  static constexpr int64_t interval_ms = 60'000;
  static constexpr size_t max_lines_of_source = 50;
  static constexpr size_t max_lines = 1000;  // of all sources

  // `now_ms` is monotonic.
  explicit LineLimit(std::function<int64_t()> now_ms) : now_ms_(std::move(now_ms)) {}

  struct HeldBack {
    std::string source;  // empty: of sources without a line of their own
    std::string line;    // empty: lines beyond the limit
    uint64_t times = 0;
  };
  // Once after the end of each interval: what it held back. To be called before admits().
  [[nodiscard]] std::vector<HeldBack> take_held_back();
  [[nodiscard]] bool admits(const std::string& source, const std::string& line);

 private:
  struct Source {
    std::map<std::string, uint64_t> again;  // by line: how often it came after the first time
    uint64_t others = 0;
  };

  std::function<int64_t()> now_ms_;
  int64_t interval_began_ms_ = 0;
  std::map<std::string, Source> sources_;
  size_t lines_ = 0;
  uint64_t of_other_sources_ = 0;
};

}  // namespace moldau
