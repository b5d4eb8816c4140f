#include "cli/arguments.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <ranges>

#include "base/text.h"
#include "cli/help.h"

namespace moldau::cli {

namespace {

// Adds the option that `declaration` describes, such as "-p,--partitions N", to `command`.
OptionSpec& declare_option(CommandSpec& command, std::string_view declaration, std::string_view description,
                           bool takes_value, bool is_integer) {
  OptionSpec& option = command.options.emplace_back();
  option.description = description;
  const size_t space = declaration.find(' ');
  const std::string_view names = declaration.substr(0, space);
  if (names.starts_with('-'))
    for (const auto name : std::views::split(names, ',')) option.names.emplace_back(name.begin(), name.end());
  option.name = option.is_positional() ? std::string(names) : option.names.back();
  if (space != std::string_view::npos)
    option.value_name = declaration.substr(space + 1);
  else if (option.is_positional())
    option.value_name = upper_case(names);
  else if (takes_value)
    option.value_name = is_integer ? "N" : upper_case(option.names.back().substr(2));
  return option;
}

// Returns what is wrong with the value, or an empty string.
std::string assign_value(const OptionSpec& option, const std::string& value) {
  if (std::exchange(option.is_given, true) && !option.is_repeatable) return option.name + " was given more than once";
  if (value.empty() && !option.may_be_empty) return option.name + ": the value is empty";
  for (const auto& step : option.steps)
    if (const std::string problem = step(value); !problem.empty()) return fmt::format("{}: {}", option.name, problem);
  return "";
}

// Stores all values even after an error, because --json applies to it. Returns the first error.
std::optional<UsageError> assign_values(const ScannedArguments& scanned) {
  const CommandSpec& command = *scanned.command;
  std::optional<UsageError> error = scanned.error;
  const auto assign = [&](const OptionSpec& option, const std::string& value) {
    if (std::string problem = assign_value(option, value); !problem.empty() && !error)
      error = {.message = std::move(problem), .command = command.full_name()};
  };
  for (const CommandSpec* each = &command; each != nullptr; each = each->parent)
    for (const OptionSpec& option : each->options) option.is_given = false;
  for (const GivenOption& option : scanned.options) assign(*option.spec, option.value.value_or("true"));
  auto word = scanned.positionals.begin();
  for (const OptionSpec& option : command.options) {
    while (option.is_positional() && word != scanned.positionals.end() && (option.takes_many || !option.is_given))
      assign(option, *word++);
    if (option.is_required && !option.is_given && !error)
      error = usage_error_in(
          command, option.is_positional() ? "missing argument '" + option.name + "'" : "missing option " + option.name);
  }
  if (word != scanned.positionals.end() && !error)
    error = usage_error_in(command, "unexpected argument '" + *word + "'");
  return error;
}

}  // namespace

Argument Argument::required() {
  spec_->is_required = true;
  return *this;
}

Argument Argument::show_default() {
  spec_->default_value = spec_->initial_value;
  return *this;
}

Argument Argument::one_value_each() {
  spec_->takes_many = false;
  return *this;
}

Argument Argument::may_be_empty() {
  spec_->may_be_empty = true;
  return *this;
}

Argument Argument::limit(std::function<bool(double)> is_allowed, std::string problem) {
  spec_->steps.insert(spec_->steps.end() - 1, [=](const std::string& value) {
    const auto number = parse_number<double>(value);
    return !number               ? fmt::format("'{}' is not a number", value)
           : is_allowed(*number) ? ""
                                 : fmt::format("{} is {}", value, problem);
  });
  return *this;
}

Argument Argument::non_negative() {
  return limit([](double number) { return number >= 0; }, "too small");
}

Argument Argument::positive() {
  return limit([](double number) { return number > 0; }, "too small");
}

Argument Argument::between(int min, int max) {
  return limit([=](double number) { return number >= min && number <= max; },
               fmt::format("out of range ({} to {})", min, max));
}

Argument Argument::one_of(std::vector<std::string> choices) {
  spec_->steps.insert(spec_->steps.end() - 1, [choices = std::move(choices)](const std::string& value) {
    if (std::ranges::find(choices, value) != choices.end()) return std::string();
    return fmt::format("invalid value '{}'; expected one of {}", value, fmt::join(choices, ", "));
  });
  return *this;
}

Command Command::add_command(std::string_view name, std::string_view description) {
  spec_->subcommands.push_back({.parent = spec_, .name = std::string(name), .description = std::string(description)});
  return Command(spec_->subcommands.back());
}

template <class Value>
Argument Command::add_option(std::string_view names, Value& value, std::string_view description) {
  OptionSpec& option = declare_option(*spec_, names, description, true, std::is_integral_v<Value>);
  constexpr bool is_list = std::is_same_v<Value, std::vector<std::string>>;
  option.takes_many = option.is_repeatable = is_list;
  if constexpr (!is_list) option.initial_value = fmt::format("{}", value);
  // Commands take an empty value for a missing option. So a script's unset variable, as in -p "$PARTITION", would
  // select everything.
  option.may_be_empty = is_list || option.is_positional();
  option.steps.emplace_back([&value](const std::string& text) -> std::string {
    if constexpr (is_list)
      value.push_back(text);
    else if constexpr (std::is_same_v<Value, std::string>)
      value = text;
    else if (const auto number = parse_number<Value>(text))
      value = *number;
    else
      return fmt::format("'{}' is not {}", text,
                         parse_number<double>(text) ? "an integer, or is too large" : "a number");
    return "";
  });
  return Argument(option);
}
template Argument Command::add_option(std::string_view, std::string&, std::string_view);
template Argument Command::add_option(std::string_view, std::vector<std::string>&, std::string_view);
template Argument Command::add_option(std::string_view, int16_t&, std::string_view);
template Argument Command::add_option(std::string_view, int32_t&, std::string_view);
template Argument Command::add_option(std::string_view, int64_t&, std::string_view);
template Argument Command::add_option(std::string_view, double&, std::string_view);

void Command::add_flag(std::string_view names, bool& is_set, std::string_view description) {
  OptionSpec& option = declare_option(*spec_, names, description, false, false);
  option.is_repeatable = true;
  option.steps.emplace_back([&is_set](const std::string& text) {
    const std::string word = lower_case(text);
    is_set = word == "true" || word == "1" || word == "yes";
    return is_set || word == "false" || word == "0" || word == "no"
               ? ""
               : fmt::format("'{}' is neither true nor false", text);
  });
}

CommandLine::CommandLine(const Program& program)
    : program_(program), spec_{.name = program.name, .description = program.description} {
  declare_option(spec_, "-h,--help", "Print the help of a command", false, false);
  if (!program.version.empty()) declare_option(spec_, "--version", "Print the version", false, false);
}

result<CommandHandler, UsageError> CommandLine::parse(int argc, const char* const* argv) {
  const ScannedArguments scanned = scan_arguments(spec_, std::vector<std::string>(argv + 1, argv + argc));
  const bool wants_version =
      std::ranges::count(scanned.options, spec_.find_option("--version"), &GivenOption::spec) > 0;
  if (!scanned.error && (scanned.wants_help || wants_version)) {
    const std::string& footer = scanned.command == &spec_ ? program_.footer : program_.command_footer;
    fmt::print("{}", scanned.wants_help ? help_text(*scanned.command, footer) : program_.version + "\n");
    return CommandHandler();
  }
  if (auto error = assign_values(scanned)) return fail(*std::move(error));
  if (on_parsed_) on_parsed_();
  return scanned.command->handler;
}

}  // namespace moldau::cli
