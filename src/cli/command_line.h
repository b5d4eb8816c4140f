// Parses the command line of `moldau` and runs the chosen command.
#pragma once

#include <memory>

#include "cli/arguments.h"
#include "cli/context.h"

namespace moldau::cli {

// Declares all commands. Parsing fills in `context`, which must outlive the result.
[[nodiscard]] std::unique_ptr<CommandLine> make_command_line(Context& context);

// Returns the exit status of the process: see exit_code.h.
[[nodiscard]] int run_command_line(int argc, const char* const* argv);

}  // namespace moldau::cli
