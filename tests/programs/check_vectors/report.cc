#include "check_vectors/report.h"

#include <fmt/format.h>

#include <cstdlib>
#include <fstream>
#include <sstream>

namespace moldau::vectors {

namespace {

bool matches(std::string_view pattern, std::string_view text) {
  if (pattern.ends_with('*')) return text.starts_with(pattern.substr(0, pattern.size() - 1));
  return pattern == text;
}

}  // namespace

std::vector<SkipRule> read_skip_list(const std::string& path) {
  std::ifstream in(path);
  if (!in) {
    fmt::print(stderr, "error: cannot read the list of skipped cases: {}\n", path);
    std::exit(2);
  }
  std::vector<SkipRule> list;
  for (std::string line; std::getline(in, line);) {
    if (line.empty() || line.starts_with('#')) continue;
    SkipRule& rule = list.emplace_back();
    std::istringstream fields(line);
    fields >> rule.file >> rule.name >> std::ws;
    std::getline(fields, rule.reason);
  }
  return list;
}

const SkipRule* Report::find_skip_rule(std::string_view file, std::string_view name) const {
  for (const SkipRule& rule : skip_list_)
    if (matches(rule.file, file) && matches(rule.name, name)) return &rule;
  return nullptr;
}

void Report::add(std::string_view file, std::string_view name, std::string_view failure) {
  if (const SkipRule* rule = find_skip_rule(file, name)) {
    ++skip_counts_[rule->reason];
  } else if (failure.empty()) {
    ++passed_;
  } else {
    ++failed_;
    fmt::print("FAILED {} {}: {}\n", file, name, failure);
  }
}

bool Report::skips_file(std::string_view file) {
  const SkipRule* rule = find_skip_rule(file, "");
  if (rule == nullptr) return false;
  ++skip_counts_[rule->reason];
  return true;
}

bool Report::print_summary() const {
  for (const auto& [reason, count] : skip_counts_) fmt::print("skipped {}: {}\n", count, reason);
  fmt::print("{} passed, {} failed\n", passed_, failed_);
  return failed_ == 0;
}

}  // namespace moldau::vectors
