#include "tooling/config_units.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <utility>

#include "tooling/units.h"

namespace moldau::tooling {

namespace {

// Returns the length of the config's time unit in milliseconds, or 0 if the config is not a duration.
int64_t config_unit_ms(std::string_view name) {
  constexpr std::pair<std::string_view, int64_t> units[] = {
      {".ms", 1}, {".millis", 1}, {".secs", 1000}, {".seconds", 1000}, {".minutes", 60'000}, {".hours", 3'600'000}};
  for (const auto& [suffix, unit_ms] : units)
    if (name.ends_with(suffix)) return unit_ms;
  return 0;
}

bool is_size_config(std::string_view name) {
  return name.contains(".bytes") || name.ends_with(".buffer.size") || name.ends_with(".receive.size") ||
         name.ends_with(".throttled.rate");
}

std::optional<int64_t> parse_config_duration_ms(std::string text) {
  constexpr std::pair<std::string_view, std::string_view> words[] = {
      {"weeks", "w"},   {"week", "w"},   {"days", "d"}, {"day", "d"},     {"hours", "h"}, {"hour", "h"},
      {"minutes", "m"}, {"minute", "m"}, {"min", "m"},  {"seconds", "s"}, {"second", "s"}};
  for (const auto& [word, unit] : words)
    if (const size_t at = text.find(word); at != std::string::npos) text.replace(at, word.size(), unit);
  return parse_duration_ms(text);
}

// Like parse_size(), but also accepts a fraction, as in "1.5GiB".
std::optional<int64_t> parse_config_size(const std::string& text) {
  const size_t unit_at = text.find_first_not_of("0123456789.");
  if (unit_at == std::string::npos || std::ranges::count(text, '.') != 1) return parse_size(text);
  const auto unit_bytes = parse_size("1" + text.substr(unit_at));
  if (unit_at == 0 || !unit_bytes) return std::nullopt;
  const double bytes = std::strtod(text.substr(0, unit_at).c_str(), nullptr) * static_cast<double>(*unit_bytes);
  if (bytes >= 0x1p63) return std::nullopt;
  return static_cast<int64_t>(bytes);
}

}  // namespace

client::client_result<std::string> plain_config_value(std::string_view name, std::string_view value) {
  const int64_t unit_ms = config_unit_ms(name);
  if (unit_ms == 0 && !is_size_config(name)) return std::string(value);
  std::string text(value);
  std::erase(text, ' ');
  const bool is_retention = name.ends_with("retention.ms") || name.ends_with("retention.bytes");
  if (is_retention && (text == "forever" || text == "unlimited")) return "-1";
  const size_t first = text.starts_with('-') ? 1 : 0;
  const bool starts_with_digit = text.size() > first && std::isdigit(static_cast<unsigned char>(text[first])) != 0;
  const bool is_iso_duration = unit_ms > 0 && text.starts_with('P');
  if ((!starts_with_digit && !is_iso_duration) || text.find_first_not_of("0123456789", first) == std::string::npos)
    return std::string(value);

  const auto invalid = [&](std::string_view problem, std::string advice) {
    return fail(client::Error{.message = fmt::format("{}: '{}' is {}", printable(name), printable(value), problem),
                              .advice = std::move(advice)});
  };
  if (unit_ms == 0) {
    const bool is_zero = text.find_first_of("123456789") == std::string::npos;
    if (const auto bytes = parse_config_size(text); bytes && (*bytes != 0 || is_zero)) return std::to_string(*bytes);
    return invalid("not a size", "Use a number of bytes, or a size such as 500MB (decimal) or 1GiB (binary)");
  }
  const auto duration_ms = parse_config_duration_ms(text);
  if (!duration_ms || first == 1)
    return invalid("not a duration", "Use an integer, or a duration such as 500ms, 90s, 30m, 12h, 7d or 2w");
  const bool rounds_to_zero = *duration_ms == 0 && text.find_first_of("123456789") != std::string::npos;
  if (*duration_ms % unit_ms != 0 || rounds_to_zero)
    return invalid(fmt::format("not a whole number of {}", name.substr(name.rfind('.') + 1)), "Round it");
  return std::to_string(*duration_ms / unit_ms);
}

}  // namespace moldau::tooling
