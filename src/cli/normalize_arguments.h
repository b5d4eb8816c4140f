// The first pass over a command line: finds the command, translates habits (habits.h), and reports an unknown command
// or option with a suggestion. Values are checked afterwards, by CLI11. Pure.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cli/command_spec.h"
#include "cli/usage_error.h"

namespace moldau::cli {

struct NormalizedArguments {
  const CommandSpec* command = nullptr;  // the innermost command that was named; never null
  // The same command line in the declared spelling: the command, its positional arguments, and then the options.
  std::vector<std::string> args;
  bool wants_help = false;          // --help, -h, or `help` in the place of a command
  std::optional<UsageError> error;  // the first unknown command or option, which `args` omits
};

// `args` excludes the program name.
[[nodiscard]] NormalizedArguments normalize_arguments(const CommandSpec& root, std::span<const std::string> args);

}  // namespace moldau::cli
