// Report prints each failed golden vector case immediately, and counts passed, failed and skipped cases.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace moldau::vectors {

// An intentionally skipped case. `file` and `name` may end in `*`.
struct LeftOut {
  std::string file;
  std::string name;
  std::string reason;
};

// Reads lines of the form `FILE CASE REASON...`; # starts a comment. Exits with a message if the file cannot be read.
[[nodiscard]] std::vector<LeftOut> read_left_out(const std::string& path);

class Report {
 public:
  explicit Report(std::vector<LeftOut> skip_list) : left_out_(std::move(skip_list)) {}

  // `failure` is empty when the case passed.
  void add(std::string_view file, std::string_view name, std::string_view failure);
  // True if the whole file is skipped.
  [[nodiscard]] bool leaves_out(std::string_view file);
  // Prints the skipped cases and the totals. Returns true if no case failed.
  bool close() const;

 private:
  [[nodiscard]] const LeftOut* find_left_out(std::string_view file, std::string_view name) const;

  std::vector<LeftOut> left_out_;
  std::map<std::string, uint64_t> left_out_counts_;  // by reason
  uint64_t passed_ = 0;
  uint64_t failed_ = 0;
};

}  // namespace moldau::vectors
