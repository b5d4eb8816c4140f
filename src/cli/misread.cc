#include "cli/misread.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <algorithm>

namespace moldau::cli {

namespace {

// Returns the innermost command that was parsed.
const CLI::App& innermost(const CLI::App& app) {
  const CLI::App* at = &app;
  while (!at->get_subcommands().empty()) at = at->get_subcommands().front();
  return *at;
}

// "moldau topic create"
std::string path_of(const CLI::App& app) {
  return app.get_parent() == nullptr ? app.get_name() : path_of(*app.get_parent()) + " " + app.get_name();
}

// "topic create: ", or nothing for the program itself, whose name starts every message anyway.
std::string prefix_of(const CLI::App& app) {
  if (app.get_parent() == nullptr) return "";
  const std::string path = path_of(app);
  return path.substr(path.find(' ') + 1) + ": ";
}

// Returns the first non-option argument after the command name.
std::string word_after(const CLI::App& command, const std::vector<std::string>& words) {
  auto at = command.get_parent() == nullptr ? words.begin() : std::ranges::find(words, command.get_name());
  if (at != words.end())
    at = std::find_if(at + 1, words.end(), [](const auto& word) { return !word.starts_with('-'); });
  return at == words.end() ? "" : *at;
}

std::string without_command(const CLI::App& command, const std::vector<std::string>& words) {
  std::vector<std::string> names;
  for (const CLI::App* one : command.get_subcommands({})) names.push_back(one->get_name());
  const std::string word = word_after(command, words);
  return fmt::format("{}{}; available: {}", prefix_of(command),
                     word.empty() ? "missing command" : fmt::format("unknown command '{}'", word),
                     fmt::join(names, ", "));
}

// Reports the first argument that was not consumed by any option or positional parameter.
std::string unexpected(const CLI::App& command, const std::vector<std::string>& words) {
  const CLI::App* root = &command;
  while (root->get_parent() != nullptr) root = root->get_parent();
  const std::vector<std::string> left = root->remaining(true);
  const auto first =
      std::ranges::find_if(words, [&left](const auto& word) { return std::ranges::find(left, word) != left.end(); });
  const std::string word = first == words.end() ? "" : *first;
  if (word.starts_with('-') && word.size() > 1)
    return fmt::format("{}unknown option {}", prefix_of(command), word.substr(0, word.find('=')));
  return fmt::format("{}unexpected argument '{}'", prefix_of(command), word);
}

// Rewrites "--count: Value -1 not in range 0.000000 to 17976..." without the limits of a double.
std::string out_of_range(const std::string& said) {
  constexpr std::string_view before_value = ": Value ";
  constexpr std::string_view before_range = " not in range ";
  const size_t value = said.find(before_value);
  const size_t range = said.find(before_range);
  if (value == std::string::npos || range == std::string::npos) return said;
  const std::string name = said.substr(0, value);
  const std::string given = said.substr(value + before_value.size(), range - value - before_value.size());
  const std::string bounds = said.substr(range + before_range.size());
  double number = 0;
  if (!CLI::detail::lexical_cast(given, number)) return fmt::format("{}: '{}' is not a number", name, given);
  if (bounds.size() > 40) return fmt::format("{}: {} is too small", name, given);
  return fmt::format("{}: {} is out of range ({})", name, given, bounds);
}

std::string missing(const CLI::App& command, const std::string& name) {
  return name.starts_with('-') ? fmt::format("{}missing option {}", prefix_of(command), name)
                               : fmt::format("{}missing argument '{}'", prefix_of(command), name);
}

std::string message_of(const CLI::ParseError& error, const CLI::App& command, const std::vector<std::string>& words) {
  const std::string said = error.what();
  const std::string name = said.substr(0, said.find(':'));
  switch (static_cast<CLI::ExitCodes>(error.get_exit_code())) {
    case CLI::ExitCodes::RequiredError:
      if (!command.get_subcommands({}).empty()) return without_command(command, words);
      return missing(command, said.substr(0, said.find(" is required")));
    case CLI::ExitCodes::ExtrasError:
      return unexpected(command, words);
    case CLI::ExitCodes::ArgumentMismatch:
      return said.find("At Most") == std::string::npos ? fmt::format("{} needs a value", name)
                                                       : fmt::format("{} was given more than once", name);
    case CLI::ExitCodes::ConversionError:
      if (constexpr std::string_view start = "Could not convert: "; said.starts_with(start)) {
        const size_t equals = said.find(" = ");
        return fmt::format("{}: '{}' is not a number", said.substr(start.size(), equals - start.size()),
                           said.substr(equals + 3));
      }
      return said;
    case CLI::ExitCodes::ValidationError:
      return out_of_range(said);
    default:
      return said;
  }
}

}  // namespace

Misread misread_of(const CLI::ParseError& error, const CLI::App& app, const std::vector<std::string>& words) {
  const CLI::App& command = innermost(app);
  return {.message = message_of(error, command, words), .command = path_of(command)};
}

}  // namespace moldau::cli
