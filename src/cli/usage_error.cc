#include "cli/usage_error.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>

namespace moldau::cli {

namespace {

// Returns the innermost command that was parsed.
const CLI::App& innermost_command(const CLI::App& app) {
  const CLI::App* current = &app;
  while (!current->get_subcommands().empty()) current = current->get_subcommands().front();
  return *current;
}

// Returns the full command path, such as "moldau topic create".
std::string path_of(const CLI::App& app) {
  return app.get_parent() == nullptr ? app.get_name() : path_of(*app.get_parent()) + " " + app.get_name();
}

// Returns the error message prefix, such as "topic create: ". The prefix is empty for the root command, because every
// message already starts with the program name.
std::string prefix_of(const CLI::App& app) {
  if (app.get_parent() == nullptr) return "";
  const std::string path = path_of(app);
  return path.substr(path.find(' ') + 1) + ": ";
}

// Reports the first argument that was not consumed by any option or positional parameter.
std::string unexpected_argument_message(const CLI::App& command, const std::vector<std::string>& args) {
  const CLI::App* root = &command;
  while (root->get_parent() != nullptr) root = root->get_parent();
  const std::vector<std::string> unparsed = root->remaining(true);
  const auto first = std::ranges::find_if(
      args, [&unparsed](const auto& arg) { return std::ranges::find(unparsed, arg) != unparsed.end(); });
  const std::string arg = first == args.end() ? "" : *first;
  return fmt::format("{}unexpected argument '{}'", prefix_of(command), arg);
}

std::string missing_argument_message(const CLI::App& command, const std::string& name) {
  return name.starts_with('-') ? fmt::format("{}missing option {}", prefix_of(command), name)
                               : fmt::format("{}missing argument '{}'", prefix_of(command), name);
}

std::string message_of(const CLI::ParseError& error, const CLI::App& command, const std::vector<std::string>& args) {
  const std::string raw_message = error.what();
  const std::string name = raw_message.substr(0, raw_message.find(':'));
  switch (static_cast<CLI::ExitCodes>(error.get_exit_code())) {
    case CLI::ExitCodes::RequiredError:
      return missing_argument_message(command, raw_message.substr(0, raw_message.find(" is required")));
    case CLI::ExitCodes::ExtrasError:
      return unexpected_argument_message(command, args);
    case CLI::ExitCodes::ArgumentMismatch:
      if (raw_message.contains("At Most") || raw_message.contains("At most"))  // depends on the release of CLI11
        return fmt::format("{} was given more than once", name);
      return fmt::format("{} needs a value", name);
    case CLI::ExitCodes::ConversionError:
      if (constexpr std::string_view start = "Could not convert: "; raw_message.starts_with(start)) {
        const size_t equals = raw_message.find(" = ");
        return fmt::format("{}: '{}' is not a number", raw_message.substr(start.size(), equals - start.size()),
                           raw_message.substr(equals + 3));
      }
      return raw_message;
    default:
      return raw_message;
  }
}

}  // namespace

UsageError to_usage_error(const CLI::ParseError& error, const CLI::App& app, const std::vector<std::string>& args) {
  const CLI::App& command = innermost_command(app);
  return {.message = message_of(error, command, args), .command = path_of(command)};
}

}  // namespace moldau::cli
