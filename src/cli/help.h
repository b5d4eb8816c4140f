// Formats the output of --help. packaging/command_pages reads this layout to make man pages and shell completions.
#pragma once

#include <string>
#include <string_view>

#include "cli/command_spec.h"

namespace moldau::cli {

// Returns the description, the usage line, the arguments, options, subcommands and examples, and then `footer`.
[[nodiscard]] std::string help_text(const CommandSpec& command, std::string_view footer);

}  // namespace moldau::cli
