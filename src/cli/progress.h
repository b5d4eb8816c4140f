// Shows the progress of a long operation in one line that is rewritten in place. Prints nothing during the first
// second, or if standard error is not a terminal.
#pragma once

#include <cstdint>
#include <string_view>

namespace moldau::cli {

class Progress {
 public:
  // Never prints if `is_enabled` is false (JSON or quiet mode).
  explicit Progress(bool is_enabled);
  ~Progress() { clear(); }
  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;

  // Whether the progress line should be updated; true at most five times a second. Check this first to avoid formatting
  // text that would not be shown.
  [[nodiscard]] bool is_due();
  void show(std::string_view text);
  void clear();                                  // call this before writing anything else to the terminal
  [[nodiscard]] double elapsed_seconds() const;  // time elapsed since construction

 private:
  bool is_active_;
  bool is_shown_ = false;
  int64_t start_us_;
  int64_t last_update_us_ = 0;
};

}  // namespace moldau::cli
