// Declares the grammar of a command line: nested commands with their options, flags and positional arguments.
//
// A command declares its arguments, the variables that receive their values, and its handler. CommandLine parses a
// command line into these variables and returns the handler of the selected command. The variables must live as long as
// the handler, so handlers capture them by shared_ptr. Command and Argument are handles: cheap to copy, and valid as
// long as their CommandLine.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "cli/command_spec.h"
#include "cli/exit_code.h"
#include "cli/scan_arguments.h"

namespace moldau::cli {

// An option or a positional argument. Its chainable methods refine the declaration.
class Argument {
 public:
  explicit Argument(OptionSpec& spec) : spec_(&spec) {}

  Argument required();
  Argument show_default();    // --help shows the variable's value at the time of the declaration
  Argument one_value_each();  // a list option takes only the next argument each time it is given
  Argument may_be_empty();    // for an option with a string value
  Argument non_negative();
  Argument positive();
  Argument between(int min, int max);
  Argument one_of(std::vector<std::string> choices);

  // Whether the argument is on the command line. Valid after parsing.
  [[nodiscard]] bool is_given() const { return spec_->is_given; }

 private:
  Argument limit(std::function<bool(double)> is_allowed, std::string problem);

  OptionSpec* spec_;
};

// Runs the chosen command.
using CommandHandler = std::function<ExitCode()>;

class Command {
 public:
  explicit Command(CommandSpec& spec) : spec_(&spec) {}

  // Adds a subcommand, and makes choosing a subcommand mandatory.
  Command add_command(std::string_view name, std::string_view description);

  // `names` is "-p,--partitions" for an option, or a name without dashes for a positional argument. What --help calls
  // the value may follow after a space, as in "--set KEY=VALUE"; the default is N for an integer option, and otherwise
  // the last name in capitals. A list option consumes all arguments up to the next option, and may be repeated. An
  // option without a description is hidden.
  template <class Value>  // std::string, a vector of them, int16_t, int32_t, int64_t or double
  Argument add_option(std::string_view names, Value& value, std::string_view description);
  void add_flag(std::string_view names, bool& is_set, std::string_view description);

  void set_handler(CommandHandler handler) { spec_->handler = std::move(handler); }

 private:
  CommandSpec* spec_;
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
  CommandLine(const CommandLine&) = delete;
  CommandLine& operator=(const CommandLine&) = delete;

  [[nodiscard]] Command root() { return Command(spec_); }
  [[nodiscard]] const CommandSpec& spec() const { return spec_; }

  // `callback` runs at the end of a successful parse().
  void on_parsed(std::function<void()> callback) { on_parsed_ = std::move(callback); }

  // Returns the handler of the selected command, or a usage error. For --help and --version, prints the requested
  // output and returns an empty handler.
  [[nodiscard]] result<CommandHandler, UsageError> parse(int argc, const char* const* argv);

 private:
  Program program_;
  CommandSpec spec_;
  std::function<void()> on_parsed_;
};

}  // namespace moldau::cli
