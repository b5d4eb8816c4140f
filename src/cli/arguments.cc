#include "cli/arguments.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <ranges>
#include <utility>

#include "base/text.h"
#include "cli/help.h"
#include "cli/normalize_arguments.h"

namespace moldau::cli {

namespace {

constexpr const char* not_empty_check = "not empty";

// Replaces the error message of a range check. CLI11's own differs between releases, and prints DBL_MAX as a bound.
CLI::Validator with_message(const CLI::Validator& range, const std::string& problem) {
  return {[range, problem](const std::string& input) {
            if (range(input).empty()) return std::string();
            double number = 0;
            if (!CLI::detail::lexical_cast(input, number)) return fmt::format("'{}' is not a number", input);
            return fmt::format("{} is {}", input, problem);
          },
          range.get_description()};
}

// Adds the option that `declaration` describes, such as "-p,--partitions N", to `command`.
OptionSpec& declare_option(CommandSpec& command, std::string_view declaration, std::string_view description,
                           bool takes_value, bool is_integer) {
  OptionSpec& option = command.options.emplace_back();
  option.description = description;
  const size_t space = declaration.find(' ');
  const std::string_view names = declaration.substr(0, space);
  if (names.starts_with('-'))
    for (const auto name : std::views::split(names, ',')) option.names.emplace_back(name.begin(), name.end());
  if (space != std::string_view::npos)
    option.value_name = declaration.substr(space + 1);
  else if (option.is_positional())
    option.value_name = upper_case(names);
  else if (takes_value)
    option.value_name = is_integer ? "N" : upper_case(option.names.back().substr(2));
  return option;
}

}  // namespace

Argument Argument::required() {
  option_->required();
  spec_->is_required = true;
  return *this;
}

Argument Argument::show_default() {
  spec_->default_value = option_->capture_default_str()->get_default_str();
  return *this;
}

Argument Argument::one_value_each() {
  option_->allow_extra_args(false);
  spec_->takes_many = false;
  return *this;
}

Argument Argument::may_be_empty() {
  option_->get_validator(not_empty_check)->active(false);
  return *this;
}

Argument Argument::non_negative() {
  option_->check(with_message(CLI::NonNegativeNumber, "too small"));
  return *this;
}

Argument Argument::positive() {
  option_->check(with_message(CLI::PositiveNumber, "too small"));
  return *this;
}

Argument Argument::between(int min, int max) {
  option_->check(with_message(CLI::Range(min, max), fmt::format("out of range ({} to {})", min, max)));
  return *this;
}

Argument Argument::one_of(std::vector<std::string> choices) {
  option_->check([choices = std::move(choices)](const std::string& value) {
    if (std::ranges::find(choices, value) != choices.end()) return std::string();
    return fmt::format("invalid value '{}'; expected one of {}", value, fmt::join(choices, ", "));
  });
  return *this;
}

bool Argument::is_given() const { return option_->count() > 0; }

Command Command::add_command(std::string_view name, std::string_view description) {
  app_->require_subcommand(1);
  CLI::App* command = app_->add_subcommand(std::string(name), std::string(description));
  command->fallthrough();
  spec_->subcommands.push_back({.parent = spec_, .name = std::string(name), .description = std::string(description)});
  return {*command, spec_->subcommands.back(), *selected_handler_};
}

namespace {

template <class Value>
Argument add_typed_option(CLI::App& app, CommandSpec& command, std::string_view names, Value& value,
                          std::string_view description) {
  OptionSpec& spec = declare_option(command, names, description, true, std::is_integral_v<Value>);
  spec.takes_many = std::is_same_v<Value, std::vector<std::string>>;
  return {*app.add_option(std::string(names.substr(0, names.find(' '))), value), spec};
}

}  // namespace

Argument Command::add_option(std::string_view names, std::string& value, std::string_view description) {
  const Argument argument = add_typed_option(*app_, *spec_, names, value, description);
  // Commands take an empty value for a missing option. So a script's unset variable, as in -p "$PARTITION", would
  // select everything.
  if (names.starts_with('-'))
    app_->get_option(spec_->options.back().names.back())
        ->check(CLI::Validator(
            [](const std::string& text) { return std::string(text.empty() ? "the value is empty" : ""); }, "",
            not_empty_check));
  return argument;
}

Argument Command::add_option(std::string_view names, std::vector<std::string>& values, std::string_view description) {
  return add_typed_option(*app_, *spec_, names, values, description);
}

Argument Command::add_option(std::string_view names, int16_t& value, std::string_view description) {
  return add_typed_option(*app_, *spec_, names, value, description);
}

Argument Command::add_option(std::string_view names, int32_t& value, std::string_view description) {
  return add_typed_option(*app_, *spec_, names, value, description);
}

Argument Command::add_option(std::string_view names, int64_t& value, std::string_view description) {
  return add_typed_option(*app_, *spec_, names, value, description);
}

Argument Command::add_option(std::string_view names, double& value, std::string_view description) {
  return add_typed_option(*app_, *spec_, names, value, description);
}

void Command::add_flag(std::string_view names, bool& is_set, std::string_view description) {
  declare_option(*spec_, names, description, false, false);
  // Set the flag as soon as it is parsed, so that --json also applies to a usage error.
  app_->add_flag(std::string(names), is_set)->trigger_on_parse();
}

void Command::set_handler(CommandHandler handler) {
  app_->callback([handler = std::move(handler), selected_handler = selected_handler_] { *selected_handler = handler; });
}

CommandLine::CommandLine(const Program& program)
    : app_(std::make_unique<CLI::App>(program.description, program.name)),
      program_(program),
      spec_{.name = program.name, .description = program.description} {
  app_->set_help_flag();  // removes CLI11's own
  declare_option(spec_, "-h,--help", "Print the help of a command", false, false);
  if (program.version.empty()) return;
  app_->set_version_flag("--version", program.version);
  declare_option(spec_, "--version", "Print the version", false, false);
}

CommandLine::~CommandLine() = default;

void CommandLine::on_parsed(std::function<void()> callback) { app_->callback(std::move(callback)); }

result<CommandHandler, UsageError> CommandLine::parse(int argc, const char* const* argv) {
  NormalizedArguments normalized = normalize_arguments(spec_, std::vector<std::string>(argv + 1, argv + argc));
  if (normalized.wants_help && !normalized.error) {
    const bool is_root = normalized.command == &spec_;
    fmt::print("{}", help_text(*normalized.command, is_root ? program_.footer : program_.command_footer));
    return CommandHandler();
  }
  // Parse even after an error, because --json applies to it.
  try {
    app_->parse(std::vector<std::string>(normalized.args.rbegin(), normalized.args.rend()));
  } catch (const CLI::ParseError& error) {
    if (normalized.error) return fail(*std::move(normalized.error));
    if (error.get_exit_code() != static_cast<int>(CLI::ExitCodes::Success))
      return fail(to_usage_error(error, *app_, normalized.args));
    app_->exit(error);  // prints the version
    return CommandHandler();
  }
  if (normalized.error) return fail(*std::move(normalized.error));
  return selected_handler_;
}

}  // namespace moldau::cli
