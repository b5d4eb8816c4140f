// Report prints each failed golden vector case immediately, and counts passed, failed and skipped cases.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace moldau::vectors {

// An intentionally skipped case. `file` and `name` may end in `*`.
struct SkipRule {
  std::string file;
  std::string name;
  std::string reason;
};

// Reads lines of the form `FILE CASE REASON...`; # starts a comment. Exits with a message if the file cannot be read.
[[nodiscard]] std::vector<SkipRule> read_skip_list(const std::string& path);

class Report {
 public:
  explicit Report(std::vector<SkipRule> skip_list) : skip_list_(std::move(skip_list)) {}

  // Records the result of one case. `failure` is empty if the case passed.
  void add(std::string_view file, std::string_view name, std::string_view failure);
  // True if the whole file is skipped.
  [[nodiscard]] bool skips_file(std::string_view file);
  // Prints the skipped cases and the totals. Returns true if no case failed.
  bool print_summary() const;

 private:
  [[nodiscard]] const SkipRule* find_skip_rule(std::string_view file, std::string_view name) const;

  std::vector<SkipRule> skip_list_;
  std::map<std::string, uint64_t> skip_counts_;  // by reason
  uint64_t passed_ = 0;
  uint64_t failed_ = 0;
};

}  // namespace moldau::vectors
