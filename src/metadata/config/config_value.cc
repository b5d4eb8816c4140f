#include "metadata/config/config_value.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdlib>
#include <unordered_set>

#include "base/assert.h"
#include "base/text.h"
#include "metadata/config/host_port.h"
#include "metadata/config/iso_duration.h"

namespace moldau::metadata {
namespace {

bool is_digit(char c) { return c >= '0' && c <= '9'; }

std::optional<double> parse_double(std::string_view text) {
  if (text == "NaN" || text == "+NaN" || text == "-NaN") return std::nan("");
  const bool negative = text.starts_with('-');
  if (text.starts_with('+') || negative) text.remove_prefix(1);
  if (text == "Infinity") return negative ? -HUGE_VAL : HUGE_VAL;
  if (!text.empty() && std::string_view("dDfF").find(text.back()) != std::string_view::npos) text.remove_suffix(1);
  if (text.empty() || !(is_digit(text.front()) || text.front() == '.')) return std::nullopt;
  double value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (end != text.data() + text.size()) return std::nullopt;
  if (error == std::errc::result_out_of_range)
    value = std::strtod(std::string(text).c_str(), nullptr);
  else if (error != std::errc{})
    return std::nullopt;
  return negative ? -value : value;
}

std::string_view type_description(ConfigType type) {
  switch (type) {
    case ConfigType::boolean_:
      return "true or false";
    case ConfigType::int_:
      return "a 32-bit integer";
    case ConfigType::short_:
      return "a 16-bit integer";
    case ConfigType::long_:
      return "a 64-bit integer";
    case ConfigType::double_:
      return "a number";
    case ConfigType::list_:
      return "a comma-separated list";
    case ConfigType::class_:
      return "a Java class name";
    case ConfigType::string_:
    case ConfigType::password_:
      return "text";
  }
  MOLDAU_UNREACHABLE("invalid config type");
}

std::string format_bound(double bound) { return fmt::format("{}", bound); }

// Returns an error message, or null if the list is valid.
std::optional<std::string> list_error(const Validator& allowed, const std::vector<std::string>& list) {
  if (list.empty() && !allowed.empty_list) return "the list must not be empty";
  for (const auto& entry : list) {
    if (entry.empty()) return "the list must not have empty entries";
    if (!allowed.choices.empty() && std::ranges::find(allowed.choices, entry) == allowed.choices.end())
      return fmt::format("each entry must be one of: {}", fmt::join(allowed.choices, ", "));
  }
  return std::nullopt;
}

// Kafka 4 ignores duplicate entries.
void remove_duplicates(std::vector<std::string>& list) {
  std::unordered_set<std::string> seen;
  std::erase_if(list, [&](const std::string& entry) { return !seen.insert(entry).second; });
}

bool is_throttled_replica(std::string_view entry) {
  if (entry.empty()) return true;
  const auto colon = entry.find(':');
  if (colon == std::string_view::npos || colon == 0 || colon + 1 == entry.size()) return false;
  return std::ranges::all_of(entry.substr(0, colon), is_digit) &&
         std::ranges::all_of(entry.substr(colon + 1), is_digit);
}

bool is_offset_reset(std::string_view text) {
  constexpr std::string_view by_duration = "by_duration:";
  if (text == "latest" || text == "earliest") return true;
  if (!text.starts_with(by_duration)) return false;
  const auto duration = parse_iso_duration_ms(text.substr(by_duration.size()));
  return duration && *duration >= 0;
}

// Returns the reason why the value is invalid, or null if it is valid.
std::optional<std::string> value_error(const ConfigKey& key, const ConfigValue& value) {
  const auto& allowed = key.allowed;
  switch (allowed.kind) {
    case Validator::Kind::any:
    case Validator::Kind::non_null:
      return std::nullopt;
    case Validator::Kind::range: {
      const auto* integer = std::get_if<int64_t>(&value);
      if (integer && allowed.sentinel == *integer) return std::nullopt;
      const double number = integer ? static_cast<double>(*integer) : std::get<double>(value);
      if (number >= allowed.minimum && number <= allowed.maximum) return std::nullopt;
      return fmt::format("it must be {}", describe_valid_values(key));
    }
    case Validator::Kind::one_of:
      if (std::ranges::find(allowed.choices, std::get<std::string>(value)) != allowed.choices.end())
        return std::nullopt;
      return fmt::format("it must be {}", describe_valid_values(key));
    case Validator::Kind::one_of_ignore_case:
      if (std::ranges::find(allowed.choices, upper_case(std::get<std::string>(value)),
                            [](std::string_view choice) { return upper_case(choice); }) != allowed.choices.end())
        return std::nullopt;
      return fmt::format("it must be {}", describe_valid_values(key));
    case Validator::Kind::list_of:
      return list_error(allowed, std::get<std::vector<std::string>>(value));
    case Validator::Kind::non_empty_string:
      if (!std::get<std::string>(value).empty()) return std::nullopt;
      return "it must not be empty";
    case Validator::Kind::quorum_voters:
      for (const auto& voter : std::get<std::vector<std::string>>(value))
        if (!parse_voter(voter)) return fmt::format("{} is not of the form ID@HOST:PORT", voter);
      return std::nullopt;
    case Validator::Kind::bootstrap_servers:
      for (const auto& server : std::get<std::vector<std::string>>(value))
        if (!parse_host_port(server)) return fmt::format("{} is not of the form HOST:PORT", server);
      return std::nullopt;
    case Validator::Kind::throttled_replicas: {
      const auto& list = std::get<std::vector<std::string>>(value);
      if (std::ranges::all_of(list, is_throttled_replica) || fmt::format("{}", fmt::join(list, "")) == "*")
        return std::nullopt;
      return fmt::format("it must be {}", describe_valid_values(key));
    }
    case Validator::Kind::offset_reset:
      if (is_offset_reset(std::get<std::string>(value))) return std::nullopt;
      return fmt::format("it must be {}", describe_valid_values(key));
  }
  MOLDAU_UNREACHABLE("invalid validator kind");
}

std::optional<ConfigValue> parse_as_type(ConfigType type, std::string_view text) {
  const auto number = [&](int64_t min, int64_t max) -> std::optional<ConfigValue> {
    if (const auto value = parse_integer(text, min, max)) return *value;
    return std::nullopt;
  };
  switch (type) {
    case ConfigType::boolean_:
      if (upper_case(text) == "TRUE") return true;
      if (upper_case(text) == "FALSE") return false;
      return std::nullopt;
    case ConfigType::int_:
      return number(INT32_MIN, INT32_MAX);
    case ConfigType::short_:
      return number(INT16_MIN, INT16_MAX);
    case ConfigType::long_:
      return number(INT64_MIN, INT64_MAX);
    case ConfigType::double_:
      if (const auto value = parse_double(text)) return *value;
      return std::nullopt;
    case ConfigType::list_:
      return split_list(text);
    case ConfigType::class_:
      if (text.empty()) return std::nullopt;
      return std::string(text);
    case ConfigType::string_:
    case ConfigType::password_:
      return std::string(text);
  }
  MOLDAU_UNREACHABLE("invalid config type");
}

}  // namespace

std::vector<std::string> split_list(std::string_view text) {
  std::vector<std::string> entries;
  for (const std::string_view entry : parts_of(trimmed(text), ',')) entries.emplace_back(trimmed(entry));
  return entries;
}

std::optional<int64_t> parse_integer(std::string_view text, int64_t min, int64_t max) {
  if (text.size() > 1 && text.front() == '+' && is_digit(text[1])) text.remove_prefix(1);
  return parse_number(text, min, max);
}

result<ConfigValue, ConfigError> parse_config_value(const ConfigKey& key, std::string_view text) {
  const auto trimmed_text = trimmed(text);
  const auto reject = [&](std::string_view reason) {
    constexpr std::size_t max_quoted_bytes = 200;
    const auto quoted = is_sensitive(key) ? std::string_view("[hidden]") : trimmed_text.substr(0, max_quoted_bytes);
    const auto ellipsis = quoted.size() < trimmed_text.size() && !is_sensitive(key) ? "..." : "";
    return fail(ConfigError{std::string(key.name), fmt::format("Invalid value {}{} for configuration {}: {}", quoted,
                                                               ellipsis, key.name, reason)});
  };
  auto value = parse_as_type(key.type, trimmed_text);
  if (!value) return reject(fmt::format("it must be {}", describe_valid_values(key)));
  if (key.allowed.kind == Validator::Kind::list_of) remove_duplicates(std::get<std::vector<std::string>>(*value));
  if (const auto reason = value_error(key, *value)) return reject(*reason);
  return std::move(*value);
}

ConfigValue default_config_value(const ConfigKey& key) {
  if (!key.default_value) return {};
  auto value = parse_as_type(key.type, *key.default_value);
  MOLDAU_ASSERT_MSG(value.has_value(), "default value does not match the key's type");
  return std::move(*value);
}

std::string format_java_double(double value) {
  if (std::isnan(value)) return "NaN";
  if (std::isinf(value)) return value < 0 ? "-Infinity" : "Infinity";
  if (value == 0) return std::signbit(value) ? "-0.0" : "0.0";
  char digits[32];
  const auto [end, error] = std::to_chars(digits, digits + sizeof digits, value, std::chars_format::scientific);
  MOLDAU_ASSERT(error == std::errc{});
  const std::string_view scientific(digits, static_cast<std::size_t>(end - digits));
  const auto e = scientific.find('e');
  std::string mantissa(scientific.substr(0, e));
  const auto exponent_text = scientific.substr(e + 1);
  const auto exponent = static_cast<int>(parse_integer(exponent_text, -400, 400).value_or(0));
  const double size = std::abs(value);
  if (size >= 1e-3 && size < 1e7) {
    auto plain = fmt::format("{}", value);
    if (plain.find_first_of(".e") == std::string::npos) plain += ".0";
    return plain;
  }
  if (mantissa.find('.') == std::string::npos) mantissa += ".0";
  return fmt::format("{}E{}", mantissa, exponent);
}

std::string format_config_value(const ConfigValue& value) {
  struct Formatter {
    std::string operator()(std::monostate) const { return {}; }
    std::string operator()(bool b) const { return b ? "true" : "false"; }
    std::string operator()(int64_t n) const { return fmt::format("{}", n); }
    std::string operator()(double d) const { return format_java_double(d); }
    std::string operator()(const std::string& s) const { return s; }
    std::string operator()(const std::vector<std::string>& list) const {
      return fmt::format("{}", fmt::join(list, ","));
    }
  };
  return std::visit(Formatter{}, value);
}

std::string describe_valid_values(const ConfigKey& key) {
  const auto& allowed = key.allowed;
  switch (allowed.kind) {
    case Validator::Kind::range: {
      std::string text(type_description(key.type));
      if (std::isinf(allowed.maximum))
        text += fmt::format(" of at least {}", format_bound(allowed.minimum));
      else
        text += fmt::format(" from {} to {}", format_bound(allowed.minimum), format_bound(allowed.maximum));
      if (allowed.sentinel) text += fmt::format(", or {}", *allowed.sentinel);
      return text;
    }
    case Validator::Kind::one_of:
      return fmt::format("one of: {}", fmt::join(allowed.choices, ", "));
    case Validator::Kind::one_of_ignore_case:
      return fmt::format("one of: {} (case-insensitive)", fmt::join(allowed.choices, ", "));
    case Validator::Kind::throttled_replicas:
      return "* or a list of PARTITION:BROKER";
    case Validator::Kind::offset_reset:
      return "latest, earliest, or by_duration: with an ISO 8601 duration such as PT1H";
    case Validator::Kind::list_of:
      if (!allowed.choices.empty()) return fmt::format("a list of: {}", fmt::join(allowed.choices, ", "));
      [[fallthrough]];
    default:
      return std::string(type_description(key.type));
  }
}

}  // namespace moldau::metadata
