#include "cli/help.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <ranges>
#include <utility>

#include "cli/examples.h"

namespace moldau::cli {

namespace {

constexpr size_t help_width = 100;
constexpr size_t min_description_column = 12;
constexpr size_t max_description_column = 34;

using HelpRows = std::vector<std::pair<std::string, std::string>>;  // name and description

// Appends `words` to `line`, and continues on further lines that are indented by `indent`.
std::string wrap_words(std::string line, std::string_view words, size_t indent) {
  std::string text;
  for (const auto range : std::views::split(words, ' ')) {
    const std::string_view word(range.begin(), range.end());
    if (line.size() > indent && line.size() + 1 + word.size() > help_width) text += std::exchange(line, {}) + "\n";
    line.resize(line.size() > indent ? line.size() + 1 : indent, ' ');
    line += word;
  }
  return text + line + "\n";
}

std::string help_section(std::string_view title, const HelpRows& rows) {
  if (rows.empty()) return "";
  constexpr size_t margins = 4;
  size_t column = min_description_column;
  for (const auto& [name, description] : rows)
    if (name.size() + margins <= max_description_column) column = std::max(column, name.size() + margins);
  std::string text = fmt::format("\n{}:\n", title);
  for (const auto& [name, description] : rows) {
    const bool fits = name.size() + margins <= column;
    text +=
        fits ? wrap_words("  " + name, description, column) : "  " + name + "\n" + wrap_words("", description, column);
  }
  return text;
}

std::string examples_section(const CommandSpec& command) {
  if (command.parent == nullptr) return "";  // the program's footer has a shorter selection
  std::string text;
  for (const Example& example : examples_of(command))
    text += fmt::format("  # {}\n  {}\n", example.purpose, example.line);
  return text.empty() ? "" : "\nExamples:\n" + text;
}

std::string usage_line(const CommandSpec& command) {
  std::string line = "Usage: " + command.full_name();
  if (!command.subcommands.empty()) line += " COMMAND";
  for (const OptionSpec& option : command.options) {
    const std::string value = option.value_name + (option.takes_many ? "..." : "");
    if (option.is_positional())
      line += option.is_required ? " " + value : " [" + value + "]";
    else if (option.is_required)
      line += fmt::format(" {} {}", option.names.back(), value);
  }
  return line + " [OPTIONS]\n";
}

}  // namespace

std::string help_text(const CommandSpec& command, std::string_view footer) {
  HelpRows positionals;
  HelpRows options;
  HelpRows subcommands;
  for (const OptionSpec& option : command.options) {
    if (option.description.empty()) continue;
    std::string description = option.description;
    if (!option.default_value.empty()) description += fmt::format(" (default: {})", option.default_value);
    if (option.is_positional())
      positionals.emplace_back(option.value_name, std::move(description));
    else
      options.emplace_back(
          fmt::format("{}{}{}", fmt::join(option.names, ", "), option.value_name.empty() ? "" : " ", option.value_name),
          std::move(description));
  }
  for (const CommandSpec& subcommand : command.subcommands)
    subcommands.emplace_back(subcommand.name, subcommand.description);
  return wrap_words("", command.description, 0) + "\n" + usage_line(command) +
         help_section("Subcommands", subcommands) + help_section("Arguments", positionals) +
         help_section("Options", options) + examples_section(command) + fmt::format("{}\n", footer);
}

}  // namespace moldau::cli
