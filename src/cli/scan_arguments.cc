#include "cli/scan_arguments.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <ranges>

#include "cli/aliases.h"
#include "cli/suggestion.h"

namespace moldau::cli {

namespace {

// Negative numbers are values.
bool looks_like_option(std::string_view arg) {
  return arg.size() > 1 && arg[0] == '-' && (arg[1] < '0' || arg[1] > '9');
}

std::vector<std::string> subcommand_names(const CommandSpec& command) {
  std::vector<std::string> names;
  for (const CommandSpec& subcommand : command.subcommands) names.push_back(subcommand.name);
  return names;
}

std::string suggest_command(const CommandSpec& command, const std::string& typed, std::string_view next_arg) {
  // The words may be swapped, as in `create topic`, or the first may be missing.
  const CommandSpec* outer = command.find_subcommand(next_arg);
  if (outer != nullptr && outer->find_subcommand(typed) != nullptr)
    return fmt::format("Did you mean {} {}?", outer->full_name(), typed);
  for (const CommandSpec& each : command.subcommands)
    if (each.find_subcommand(typed) != nullptr) return fmt::format("Did you mean {} {}?", each.full_name(), typed);
  return did_you_mean(typed, subcommand_names(command), command.full_name() + " ");
}

std::string suggest_option(const CommandSpec& command, std::string_view typed) {
  if (!typed.starts_with("--")) return "";
  typed.remove_prefix(2);
  if (const CommandSpec* subcommand = command.find_subcommand(typed))
    return fmt::format("Did you mean {}?", subcommand->full_name());
  std::vector<std::string> names = {"help"};
  for (const CommandSpec* each = &command; each != nullptr; each = each->parent)
    for (const OptionSpec& option : each->options)
      for (const std::string& name : option.names)
        if (name.starts_with("--") && !option.description.empty()) names.push_back(name.substr(2));
  return did_you_mean(typed, names, "--");
}

bool alias_applies(const Alias& alias, const CommandSpec& command, std::string_view typed) {
  return alias.typed == typed &&
         (alias.command.empty() || (command.path() + " ").starts_with(fmt::format("{} ", alias.command)));
}

class ArgumentScanner {
 public:
  ArgumentScanner(const CommandSpec& root, std::span<const std::string> args) : root_(root), rest_(args) {
    result_.command = &root;
  }

  ScannedArguments scan() && {
    while (!rest_.empty() && rest_.front() != "--") {
      const std::string& arg = take();
      if (!looks_like_option(arg))
        scan_word(arg);
      else if (arg.starts_with("--"))
        scan_long_option(arg);
      else
        scan_short_options(arg);
    }
    if (!rest_.empty()) result_.positionals.insert(result_.positionals.end(), rest_.begin() + 1, rest_.end());
    if (!command().subcommands.empty() && !result_.wants_help && !has_option("--version"))
      report(fmt::format("missing command; available: {}", fmt::join(subcommand_names(command()), ", ")), "");
    reclaim_positionals();
    return std::move(result_);
  }

 private:
  [[nodiscard]] const CommandSpec& command() const { return *result_.command; }
  [[nodiscard]] std::string_view peek() const { return rest_.empty() ? std::string_view() : rest_.front(); }
  [[nodiscard]] bool has_option(std::string_view name) const {
    return std::ranges::count(result_.options, command().find_option(name), &GivenOption::spec) > 0;
  }

  const std::string& take() {
    const std::string& arg = rest_.front();
    rest_ = rest_.subspan(1);
    return arg;
  }

  void report(std::string_view message, std::string advice) {
    if (!result_.error) result_.error = usage_error_in(command(), message, std::move(advice));
  }

  void scan_word(const std::string& word) {
    if (command().has_positionals()) {
      result_.positionals.push_back(word);
    } else if (const CommandSpec* subcommand = command().find_subcommand(word)) {
      result_.command = subcommand;
    } else if (word == "help") {
      result_.wants_help = true;
    } else if (translate_word(word)) {
      return;
    } else if (command().subcommands.empty()) {
      report(fmt::format("unexpected argument '{}'", word), "");
    } else {
      report(fmt::format("unknown command '{}'; available: {}", word, fmt::join(subcommand_names(command()), ", ")),
             suggest_command(command(), word, peek()));
    }
  }

  // Returns false if no alias applies.
  bool translate_word(const std::string& word) {
    for (const Alias& alias : aliases()) {
      if (!alias_applies(alias, command(), word)) continue;
      if (!alias.advice.empty()) {
        report(fmt::format("unknown command '{}'", word), std::string(alias.advice));
        return true;
      }
      const bool is_absolute = alias.meaning.starts_with('/');
      const std::string_view meaning = alias.meaning.substr(is_absolute ? 1 : 0);
      const size_t space = meaning.find(' ');
      const CommandSpec* meant = (is_absolute ? root_ : command()).find_subcommand(meaning.substr(0, space));
      if (meant == nullptr) continue;
      result_.command = meant;
      if (space != std::string_view::npos) scan_long_option(std::string(meaning.substr(space + 1)));
      return true;
    }
    return false;
  }

  // Like scan_option(); returns nullopt if no alias applies.
  std::optional<bool> translate_option(const std::string& name, const std::optional<std::string>& attached) {
    const std::string with_value = fmt::format("{}={}", name, attached.value_or(std::string(peek())));
    for (const Alias& alias : aliases()) {
      const bool includes_value = alias_applies(alias, command(), with_value);
      if (!includes_value && !alias_applies(alias, command(), name)) continue;
      if (!alias.advice.empty()) {
        report(command().find_option(name) == nullptr ? "unknown option " + name : name + " needs a value",
               std::string(alias.advice));
        return true;
      }
      if (alias.meaning == positional_alias && command().has_positionals()) {
        result_.positionals.push_back(take_value(name, attached));
        return true;
      }
      const size_t equals = alias.meaning.find('=');
      const OptionSpec* option = command().find_option(alias.meaning.substr(0, equals));
      if (option == nullptr) continue;
      if (includes_value && !attached) take();
      result_.options.push_back({option});
      if (equals != std::string_view::npos) result_.options.back().value = alias.meaning.substr(equals + 1);
      if (equals != std::string_view::npos || option->value_name.empty()) return includes_value;
      // In the other tools, an option takes only one value.
      result_.options.back().value = take_value(name, attached);
      return true;
    }
    return std::nullopt;
  }

  void scan_long_option(const std::string& arg) {
    const size_t equals = arg.find('=');
    std::optional<std::string> value;
    if (equals != std::string::npos) value = arg.substr(equals + 1);
    const std::string name = arg.substr(0, equals);
    // A flag may have a value too, as in --json=false.
    if (!scan_option(name, value) && value && has_option(name)) result_.options.back().value = value;
  }

  // Short options may be joined, as in -en5.
  void scan_short_options(const std::string& arg) {
    if (arg.size() > 3 && command().find_option(arg.substr(0, 2)) == nullptr &&
        command().find_option("-" + arg) != nullptr)
      return report("unknown option " + arg, fmt::format("Did you mean -{}?", arg));
    for (size_t i = 1; i < arg.size(); ++i) {
      std::optional<std::string> value;
      if (i + 1 < arg.size()) value = arg.substr(i + 1);
      if (scan_option({'-', arg[i]}, value)) return;
    }
  }

  // `attached` is the text after the name in the same argument. Returns false if the option takes no value.
  bool scan_option(const std::string& name, const std::optional<std::string>& attached) {
    if (name == "--help" || name == "-h") {
      result_.wants_help = true;
      return false;
    }
    const OptionSpec* option = command().find_option(name);
    const bool is_kcat_mode = name == "-C" && !attached && (rest_.empty() || looks_like_option(peek()));
    if (option == nullptr || is_kcat_mode)
      if (const auto takes_value = translate_option(name, attached)) return *takes_value;
    if (option == nullptr) {
      report("unknown option " + name, suggest_option(command(), name));
      return true;
    }
    result_.options.push_back({option});
    if (option->value_name.empty()) return false;
    result_.options.back().value = take_value(option->names.back(), attached);
    // A list of KEY=VALUE ends at any other word.
    const bool needs_pairs = option->value_name.contains('=');
    while (option->takes_many && !rest_.empty() && !looks_like_option(peek()) && (!needs_pairs || peek().contains('=')))
      result_.options.push_back({option, take(), true});
    return true;
  }

  std::string take_value(const std::string& name, const std::optional<std::string>& attached) {
    if (attached) return *attached;
    if (!rest_.empty()) return take();
    if (!result_.error) result_.error = {.message = name + " needs a value", .command = command().full_name()};
    return "";
  }

  // Required positional arguments may follow a list option, which has taken them.
  void reclaim_positionals() {
    const auto required = std::ranges::count_if(
        command().options, [](const OptionSpec& option) { return option.is_positional() && option.is_required; });
    const auto given = std::ssize(result_.positionals);
    for (auto option = result_.options.end();
         option != result_.options.begin() && std::ssize(result_.positionals) < required;) {
      if (!(--option)->continues_list) continue;
      result_.positionals.insert(result_.positionals.begin() + given, *option->value);
      option = result_.options.erase(option);
    }
  }

  const CommandSpec& root_;
  std::span<const std::string> rest_;
  ScannedArguments result_;
};

}  // namespace

UsageError usage_error_in(const CommandSpec& command, std::string_view message, std::string advice) {
  const std::string path = command.path();
  return {fmt::format("{}{}{}", path, path.empty() ? "" : ": ", message), command.full_name(), std::move(advice)};
}

ScannedArguments scan_arguments(const CommandSpec& root, std::span<const std::string> args) {
  return ArgumentScanner(root, args).scan();
}

}  // namespace moldau::cli
