// Declares the grammar of a command line: nested commands with their options, flags and positional arguments.
//
// A command declares its arguments, the variables that receive their values, and its handler. CommandLine parses a
// command line into these variables and returns the handler of the selected command. The variables must live as long as
// the handler, so handlers capture them by shared_ptr. Command and Argument are handles: cheap to copy, and valid as
// long as their CommandLine.
//
// After a first pass (normalize_arguments.h), CLI11 does the parsing. Only arguments.cc and usage_error.cc include it,
// because it is header-only and adds ten seconds of compile time to each source file that includes it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "cli/command_spec.h"
#include "cli/exit_code.h"
#include "cli/usage_error.h"

namespace CLI {
class Option;
}

namespace moldau::cli {

// An option or a positional argument. Its chainable methods refine the declaration.
class Argument {
 public:
  Argument(CLI::Option& option, OptionSpec& spec) : option_(&option), spec_(&spec) {}

  Argument required();
  Argument show_default();    // --help shows the variable's value at the time of this call
  Argument one_value_each();  // a list option takes only the next argument each time it is given
  Argument may_be_empty();    // for an option with a string value
  Argument non_negative();
  Argument positive();
  Argument between(int min, int max);
  Argument one_of(std::vector<std::string> choices);

  // Whether the argument is on the command line. Valid after parsing.
  [[nodiscard]] bool is_given() const;

 private:
  CLI::Option* option_;
  OptionSpec* spec_;
};

// Runs the chosen command.
using CommandHandler = std::function<ExitCode()>;

class Command {
 public:
  Command(CLI::App& app, CommandSpec& spec, CommandHandler& selected_handler)
      : app_(&app), spec_(&spec), selected_handler_(&selected_handler) {}

  // Adds a subcommand, and makes choosing a subcommand mandatory.
  Command add_command(std::string_view name, std::string_view description);

  // `names` is "-p,--partitions" for an option, or a name without dashes for a positional argument. What --help calls
  // the value may follow after a space, as in "--set KEY=VALUE"; the default is N for an integer option, and otherwise
  // the last name in capitals. A list option consumes all arguments up to the next option, and may be repeated. An
  // option without a description is hidden.
  Argument add_option(std::string_view names, std::string& value, std::string_view description);
  Argument add_option(std::string_view names, std::vector<std::string>& values, std::string_view description);
  Argument add_option(std::string_view names, int16_t& value, std::string_view description);
  Argument add_option(std::string_view names, int32_t& value, std::string_view description);
  Argument add_option(std::string_view names, int64_t& value, std::string_view description);
  Argument add_option(std::string_view names, double& value, std::string_view description);
  void add_flag(std::string_view names, bool& is_set, std::string_view description);

  void set_handler(CommandHandler handler);

 private:
  CLI::App* app_;
  CommandSpec* spec_;
  CommandHandler* selected_handler_;
};

// Parses the command line of a program. The root's options are also accepted after any subcommand.
class CommandLine {
 public:
  struct Program {
    std::string name;
    std::string description;
    std::string version;         // printed by --version; empty disables that option
    std::string footer;          // appended to the program's --help
    std::string command_footer;  // appended to each command's --help
  };

  explicit CommandLine(const Program& program);
  ~CommandLine();
  CommandLine(const CommandLine&) = delete;
  CommandLine& operator=(const CommandLine&) = delete;

  [[nodiscard]] Command root() { return {*app_, spec_, selected_handler_}; }
  [[nodiscard]] const CommandSpec& spec() const { return spec_; }

  // `callback` runs at the end of a successful parse().
  void on_parsed(std::function<void()> callback);

  // Returns the handler of the selected command, or a usage error. For --help and --version, prints the requested
  // output and returns an empty handler.
  [[nodiscard]] result<CommandHandler, UsageError> parse(int argc, const char* const* argv);

 private:
  std::unique_ptr<CLI::App> app_;
  Program program_;
  CommandSpec spec_;
  CommandHandler selected_handler_;
};

}  // namespace moldau::cli
