#include "tooling/units.h"

#include <charconv>
#include <chrono>

namespace moldau::tooling {

namespace {

constexpr int64_t second_ms = 1000;
constexpr int64_t minute_ms = 60 * second_ms;
constexpr int64_t hour_ms = 60 * minute_ms;
constexpr int64_t day_ms = 24 * hour_ms;

// Consumes and returns a non-negative integer from the front of `text`.
std::optional<int64_t> consume_number(std::string_view& text) {
  int64_t number = 0;
  if (text.empty() || text.front() < '0' || text.front() > '9') return std::nullopt;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc{}) return std::nullopt;
  text.remove_prefix(static_cast<size_t>(end - text.data()));
  return number;
}

bool consume_prefix(std::string_view& text, std::string_view token) {
  if (!text.starts_with(token)) return false;
  text.remove_prefix(token.size());
  return true;
}

// Consumes and returns a number of exactly `digits` digits from the front of `text`.
std::optional<int> consume_digits(std::string_view& text, size_t digits) {
  if (text.size() < digits) return std::nullopt;
  int number = 0;
  for (size_t i = 0; i < digits; ++i) {
    if (text[i] < '0' || text[i] > '9') return std::nullopt;
    number = number * 10 + (text[i] - '0');
  }
  text.remove_prefix(digits);
  return number;
}

std::optional<int64_t> consume_unit_ms(std::string_view& text, bool is_iso, bool is_time_part) {
  if (is_iso) {
    if (!is_time_part) {
      if (consume_prefix(text, "W")) return 7 * day_ms;
      if (consume_prefix(text, "D")) return day_ms;
      return std::nullopt;
    }
    if (consume_prefix(text, "H")) return hour_ms;
    if (consume_prefix(text, "M")) return minute_ms;
    if (consume_prefix(text, "S")) return second_ms;
    return std::nullopt;
  }
  if (consume_prefix(text, "ms")) return 1;
  if (consume_prefix(text, "s")) return second_ms;
  if (consume_prefix(text, "m")) return minute_ms;
  if (consume_prefix(text, "h")) return hour_ms;
  if (consume_prefix(text, "d")) return day_ms;
  if (consume_prefix(text, "w")) return 7 * day_ms;
  return std::nullopt;
}

// Consumes the digits after a decimal point and returns them as thousandths, rounded down.
std::optional<int64_t> consume_fraction(std::string_view& text) {
  int64_t fraction = 0;
  int64_t scale = 100;
  size_t digits = 0;
  for (; digits < text.size() && text[digits] >= '0' && text[digits] <= '9'; ++digits, scale /= 10)
    fraction += (text[digits] - '0') * scale;
  if (digits == 0) return std::nullopt;
  text.remove_prefix(digits);
  return fraction;
}

}  // namespace

std::optional<int64_t> parse_duration_ms(std::string_view text) {
  const bool is_negative = consume_prefix(text, "-");
  bool is_time_part = false;
  const bool is_iso = consume_prefix(text, "P");
  if (text.empty()) return std::nullopt;
  int64_t total = 0;
  bool has_part = false;
  while (!text.empty()) {
    if (is_iso && !is_time_part && consume_prefix(text, "T")) {
      is_time_part = true;
      continue;
    }
    const auto number = consume_number(text);
    if (!number) return std::nullopt;
    int64_t fraction = 0;
    if (consume_prefix(text, ".")) {
      const auto parsed = consume_fraction(text);
      if (!parsed) return std::nullopt;
      fraction = *parsed;
    }
    int64_t unit = 1;
    if (text.empty() && !is_iso && !has_part) {
      if (fraction != 0) return std::nullopt;
    } else {
      const auto parsed = consume_unit_ms(text, is_iso, is_time_part);
      if (!parsed) return std::nullopt;
      unit = *parsed;
    }
    int64_t part = 0;
    if (__builtin_mul_overflow(*number, unit, &part) || __builtin_add_overflow(total, part, &total) ||
        __builtin_add_overflow(total, fraction * unit / 1000, &total)) {
      return std::nullopt;
    }
    has_part = true;
  }
  if (!has_part) return std::nullopt;
  return is_negative ? -total : total;
}

std::optional<int64_t> parse_instant_ms(std::string_view text) {
  std::string_view rest = text;
  const bool has_at_prefix = consume_prefix(rest, "@");
  if (auto number = std::string_view(rest); has_at_prefix || text.size() > 10) {
    const auto ms = consume_number(number);
    if (ms && number.empty()) return ms;
    if (has_at_prefix) return std::nullopt;
  }
  const auto year = consume_digits(rest, 4);
  if (!year || !consume_prefix(rest, "-")) return std::nullopt;
  const auto month = consume_digits(rest, 2);
  if (!month || !consume_prefix(rest, "-")) return std::nullopt;
  const auto day = consume_digits(rest, 2);
  if (!day) return std::nullopt;
  const std::chrono::year_month_day date{std::chrono::year(*year), std::chrono::month(static_cast<unsigned>(*month)),
                                         std::chrono::day(static_cast<unsigned>(*day))};
  if (!date.ok()) return std::nullopt;
  int64_t ms = std::chrono::sys_days(date).time_since_epoch().count() * day_ms;
  if (rest.empty()) return ms;
  if (!consume_prefix(rest, "T") && !consume_prefix(rest, " ")) return std::nullopt;
  const auto hour = consume_digits(rest, 2);
  if (!hour || *hour > 23 || !consume_prefix(rest, ":")) return std::nullopt;
  const auto minute = consume_digits(rest, 2);
  if (!minute || *minute > 59) return std::nullopt;
  ms += *hour * hour_ms + *minute * minute_ms;
  if (consume_prefix(rest, ":")) {
    const auto second = consume_digits(rest, 2);
    if (!second || *second > 59) return std::nullopt;
    ms += *second * second_ms;
    if (consume_prefix(rest, ".")) {
      const auto fraction = consume_fraction(rest);
      if (!fraction) return std::nullopt;
      ms += *fraction;
    }
  }
  if (rest.empty() || rest == "Z") return ms;
  const int sign = rest.front() == '+' ? 1 : rest.front() == '-' ? -1 : 0;
  if (sign == 0) return std::nullopt;
  rest.remove_prefix(1);
  const auto zone_hour = consume_digits(rest, 2);
  if (!zone_hour) return std::nullopt;
  consume_prefix(rest, ":");
  const auto zone_minute = rest.empty() ? std::optional(0) : consume_digits(rest, 2);
  if (!zone_minute || !rest.empty()) return std::nullopt;
  return ms - sign * (*zone_hour * hour_ms + *zone_minute * minute_ms);
}

std::optional<int64_t> parse_size(std::string_view text) {
  int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc{} || number < 0) return std::nullopt;
  std::string_view unit(end, text.data() + text.size());
  if (unit.empty()) return number;
  if (unit.back() != 'B') return std::nullopt;
  unit.remove_suffix(1);
  const bool is_binary = unit.ends_with('i');
  if (is_binary) unit.remove_suffix(1);
  if (unit.size() > 1 || (unit.empty() && is_binary)) return std::nullopt;
  constexpr std::string_view prefixes = "kMGT";
  const size_t power = unit.empty() ? 0 : prefixes.find(unit == "K" ? 'k' : unit.front()) + 1;
  if (!unit.empty() && power == 0) return std::nullopt;  // unknown prefix: npos + 1 wraps to 0
  for (size_t i = 0; i < power; ++i)
    if (__builtin_mul_overflow(number, is_binary ? 1024 : 1000, &number)) return std::nullopt;
  return number;
}

std::optional<HostPort> parse_host_port(std::string_view text) {
  HostPort parsed;
  std::string_view rest = text;
  if (consume_prefix(rest, "[")) {
    const size_t end = rest.find(']');
    if (end == std::string_view::npos) return std::nullopt;
    parsed.host = rest.substr(0, end);
    rest.remove_prefix(end + 1);
  } else {
    const size_t end = rest.find(':');
    parsed.host = rest.substr(0, end);
    rest.remove_prefix(end == std::string_view::npos ? rest.size() : end);
  }
  if (parsed.host.empty()) return std::nullopt;
  if (rest.empty()) return parsed;
  if (!consume_prefix(rest, ":")) return std::nullopt;
  const auto port = consume_number(rest);
  if (!port || !rest.empty() || *port < 1 || *port > 65535) return std::nullopt;
  parsed.port = static_cast<uint16_t>(*port);
  return parsed;
}

}  // namespace moldau::tooling
