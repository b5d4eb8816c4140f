// The declared commands and options from which command lines are parsed and help texts are made. Command (see
// arguments.h) fills it in, and the CommandLine owns it.
#pragma once

#include <algorithm>
#include <functional>
#include <list>
#include <string>
#include <string_view>
#include <vector>

#include "cli/exit_code.h"

namespace moldau::cli {

// An option, a flag or a positional argument.
struct OptionSpec {
  std::vector<std::string> names;  // "-p" and "--partitions"; empty for a positional argument
  std::string value_name;          // "N", "KEY=VALUE"; empty for a flag
  std::string description;         // if empty, the option is neither listed nor suggested
  std::string default_value;       // empty if not shown
  bool is_required = false;
  bool takes_many = false;  // consumes all arguments up to the next option
  bool is_repeatable = false;
  bool may_be_empty = true;
  std::string name;  // in errors: "--partitions", or "topic"
  // Each returns what is wrong with a value, if anything. The last stores it.
  std::vector<std::function<std::string(const std::string& value)>> steps;
  std::string initial_value;
  mutable bool is_given = false;

  [[nodiscard]] bool is_positional() const { return names.empty(); }
};

// Lists keep the addresses of their elements while more are declared.
struct CommandSpec {
  const CommandSpec* parent = nullptr;
  std::string name;
  std::string description;
  std::list<OptionSpec> options;
  std::list<CommandSpec> subcommands;
  std::function<ExitCode()> handler;

  // "topic create"; empty for the program itself.
  [[nodiscard]] std::string path() const {
    if (parent == nullptr) return "";
    return parent->parent == nullptr ? name : parent->path() + " " + name;
  }
  // "moldau topic create"
  [[nodiscard]] std::string full_name() const { return parent == nullptr ? name : parent->full_name() + " " + name; }

  // Null if there is none.
  [[nodiscard]] const CommandSpec* find_subcommand(std::string_view wanted) const {
    const auto found = std::ranges::find(subcommands, wanted, &CommandSpec::name);
    return found == subcommands.end() ? nullptr : &*found;
  }
  // Also finds the options of the enclosing commands. Null if there is none.
  [[nodiscard]] const OptionSpec* find_option(std::string_view wanted) const {
    for (const OptionSpec& option : options)
      if (std::ranges::find(option.names, wanted) != option.names.end()) return &option;
    return parent == nullptr ? nullptr : parent->find_option(wanted);
  }
  [[nodiscard]] bool has_positionals() const { return std::ranges::any_of(options, &OptionSpec::is_positional); }
};

}  // namespace moldau::cli
