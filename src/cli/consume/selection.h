// Which records `moldau consume` reads: its topics, where it starts, and where it stops. Pure.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cli/positions.h"

namespace re2 {
class RE2;
}

namespace moldau::cli {

// The options as typed.
struct SelectionArguments {
  std::vector<std::string> topics;
  std::string regex;
  std::string partitions;
  bool has_group = false;
  bool from_beginning = false;
  bool prefers_beginning = false;  // if no start is given
  std::vector<std::string> offsets;
  std::string since;
  std::optional<int64_t> tail;
  std::string until;
  bool until_end = false;
};

struct Selection {
  std::vector<tooling::PartitionList> named;
  std::shared_ptr<const re2::RE2> pattern;  // may be null
  Position start;                           // with a group: where a partition without a committed offset starts
  bool is_start_given = false;
  bool until_end = false;
  std::optional<int64_t> until_ms;      // Unix time; the first record at or after it is not read
  std::optional<int64_t> until_offset;  // not read either

  // Whether the pattern matches the whole name.
  [[nodiscard]] bool matches(const std::string& topic) const;
  // Whether all records to read exist by now.
  [[nodiscard]] bool has_ended(int64_t now_ms) const { return until_end || (until_ms && *until_ms <= now_ms); }
};

// Errors have Kind::invalid, and advice.
[[nodiscard]] client::client_result<Selection> parse_selection(const SelectionArguments& args, int64_t now_ms);

}  // namespace moldau::cli
