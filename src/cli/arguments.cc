#include "cli/arguments.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <utility>

namespace moldau::cli {

namespace {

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

// Newer releases of CLI11 reflow the footer, which removes the indentation of its examples.
void keep_footer_layout(auto& formatter) {
  if constexpr (requires { formatter.enable_footer_formatting(false); }) formatter.enable_footer_formatting(false);
}

}  // namespace

Argument Argument::required() {
  option_->required();
  return *this;
}

Argument Argument::show_default() {
  option_->capture_default_str();
  return *this;
}

Argument Argument::from_environment(std::string_view variable) {
  option_->envname(std::string(variable));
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
  return {*command, *selected_handler_};
}

namespace {

template <class Value>
Argument add_typed_option(CLI::App& app, std::string_view names, Value& value, std::string_view description) {
  return Argument(*app.add_option(std::string(names), value, std::string(description)));
}

}  // namespace

Argument Command::add_option(std::string_view names, std::string& value, std::string_view description) {
  return add_typed_option(*app_, names, value, description);
}

Argument Command::add_option(std::string_view names, std::vector<std::string>& values, std::string_view description) {
  return add_typed_option(*app_, names, values, description);
}

Argument Command::add_option(std::string_view names, int16_t& value, std::string_view description) {
  return add_typed_option(*app_, names, value, description);
}

Argument Command::add_option(std::string_view names, int32_t& value, std::string_view description) {
  return add_typed_option(*app_, names, value, description);
}

Argument Command::add_option(std::string_view names, int64_t& value, std::string_view description) {
  return add_typed_option(*app_, names, value, description);
}

Argument Command::add_option(std::string_view names, double& value, std::string_view description) {
  return add_typed_option(*app_, names, value, description);
}

void Command::add_flag(std::string_view names, bool& is_set, std::string_view description) {
  // Set the flag as soon as it is parsed, so that --json also applies to a usage error.
  app_->add_flag(std::string(names), is_set, std::string(description))->trigger_on_parse();
}

void Command::set_handler(CommandHandler handler) {
  app_->callback([handler = std::move(handler), selected_handler = selected_handler_] { *selected_handler = handler; });
}

CommandLine::CommandLine(const Program& program)
    : app_(std::make_unique<CLI::App>(program.description, program.name)), footer_(program.footer) {
  if (!program.version.empty()) app_->set_version_flag("--version", program.version);
  keep_footer_layout(*app_->get_formatter());
  app_->footer(program.command_footer);  // subcommands inherit the footer that is set at the time they are added
}

CommandLine::~CommandLine() = default;

result<CommandHandler, UsageError> CommandLine::parse(int argc, const char* const* argv) {
  app_->footer(footer_);
  try {
    app_->parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    if (error.get_exit_code() != static_cast<int>(CLI::ExitCodes::Success))
      return fail(to_usage_error(error, *app_, {argv, argv + argc}));
    app_->exit(error);  // prints the --help or --version output
    return CommandHandler();
  }
  return selected_handler_;
}

}  // namespace moldau::cli
