// The spellings that people bring from rpk, kcat and Kafka's tools. One with a single possible meaning is translated;
// the others get advice. An alias applies only where the command line would otherwise be an error. Constant data.
#pragma once

#include <span>
#include <string_view>

namespace moldau::cli {

struct Alias {
  std::string_view command;  // the path under which it applies, including its subcommands; empty for everywhere
  std::string_view typed;    // a word, an option, or "--option=value"
  // For a word: the command to run, and options to add. A leading '/' starts at the program instead of the current
  // command. For an option: the option to use, optionally with "=value"; or `positional_alias`. If it does not exist
  // in the command, the alias does not apply.
  std::string_view meaning;
  std::string_view advice = {};  // instead of `meaning`
};

// The option's value is the command's positional argument.
inline constexpr std::string_view positional_alias = "positional";

// The first alias that applies wins.
[[nodiscard]] std::span<const Alias> aliases();

}  // namespace moldau::cli
