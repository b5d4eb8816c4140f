// Splits a command line by its grammar: finds the command, translates aliases (aliases.h), and reports an unknown
// command or option with a suggestion. CommandLine then checks and stores the values. Pure.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cli/command_spec.h"

namespace moldau::cli {

struct UsageError {
  std::string message;  // identifies the invalid argument; excludes the program name
  std::string command;  // the innermost command that was parsed, such as "moldau topic create"
  std::string advice;   // a suggestion; may be empty
};

struct GivenOption {
  const OptionSpec* spec = nullptr;
  std::optional<std::string> value;  // null for a plain flag
  bool continues_list = false;       // a further word after the value of a list option
};

struct ScannedArguments {
  const CommandSpec* command = nullptr;  // the innermost command that was named; never null
  std::vector<std::string> positionals;
  std::vector<GivenOption> options;
  bool wants_help = false;          // --help, -h, or `help` in the place of a command
  std::optional<UsageError> error;  // the first unknown command or option
};

// An error that names the command.
[[nodiscard]] UsageError usage_error_in(const CommandSpec& command, std::string_view message, std::string advice = "");

// `args` excludes the program name.
[[nodiscard]] ScannedArguments scan_arguments(const CommandSpec& root, std::span<const std::string> args);

}  // namespace moldau::cli
