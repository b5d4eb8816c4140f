// The examples in --help. Constant data.
#pragma once

#include <string_view>
#include <vector>

#include "cli/command_spec.h"

namespace moldau::cli {

struct Example {
  std::string_view purpose;
  std::string_view line;  // as typed in a shell
};

// Returns the examples that run `command`. For a command with subcommands, returns the first example of each.
[[nodiscard]] std::vector<Example> examples_of(const CommandSpec& command);

}  // namespace moldau::cli
