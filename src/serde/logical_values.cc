#include "serde/logical_values.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <vector>

#include "serde/json_text.h"

namespace moldau::serde {

namespace {

constexpr int64_t seconds_per_day = 86'400;
constexpr int64_t first_day = -719'162;  // 0001-01-01
constexpr int64_t last_day = 2'932'896;  // 9999-12-31

void negate(Bytes& number) {
  unsigned carry = 1;
  for (size_t i = number.size(); i-- > 0; carry >>= 8) {
    carry += std::to_integer<unsigned>(~number[i]);
    number[i] = static_cast<std::byte>(carry);
  }
}

bool is_negative(std::byte first) { return first >= std::byte{0x80}; }
bool is_digit(char c) { return c >= '0' && c <= '9'; }

int64_t power_of_ten(int exponent) { return exponent == 0 ? 1 : 10 * power_of_ten(exponent - 1); }

// Returns the quotient, rounded down, and the remainder.
std::pair<int64_t, int64_t> divide(int64_t number, int64_t divisor) {
  const int64_t remainder = number % divisor;
  return remainder < 0 ? std::pair(number / divisor - 1, remainder + divisor) : std::pair(number / divisor, remainder);
}

void append_padded(std::string& text, std::string_view separator, int64_t number, int width) {
  text += separator;
  text.append(static_cast<size_t>(width), '0');
  for (size_t i = text.size(); number > 0; number /= 10) text[--i] = static_cast<char>('0' + number % 10);
}

// Reads the fields of a date or time. A mismatch clears `is_valid`.
struct TimeScanner {
  std::string_view rest;
  bool is_valid = true;

  bool skip(char c) {
    if (!rest.starts_with(c)) return false;
    rest.remove_prefix(1);
    return true;
  }
  int number(std::string_view separator, size_t width, int max) {
    is_valid = is_valid && rest.starts_with(separator) && rest.size() >= separator.size() + width;
    if (!is_valid) return 0;
    int value = 0;
    for (const char c : rest.substr(separator.size(), width)) {
      is_valid = is_valid && is_digit(c);
      value = value * 10 + (c - '0');
    }
    rest.remove_prefix(separator.size() + width);
    is_valid = is_valid && value <= max;
    return is_valid ? value : 0;
  }
  int64_t days() {
    const std::chrono::year year(number("", 4, 9999));
    const std::chrono::month month(static_cast<unsigned>(number("-", 2, 12)));
    const auto date = year / month / number("-", 2, 31);
    is_valid = is_valid && date.ok();
    return is_valid ? std::chrono::sys_days(date).time_since_epoch().count() : 0;
  }
  int64_t hours_and_minutes_as_seconds() {
    const int64_t hours = number("", 2, 23);
    return (hours * 60 + number(":", 2, 59)) * 60;
  }
  int64_t fraction(int digits) {
    if (!skip('.')) return 0;
    int64_t value = 0;
    int64_t weight = power_of_ten(digits);
    do {
      weight /= 10;
      value += weight * number("", 1, weight > 0 ? 9 : 0);
    } while (is_valid && !rest.empty() && is_digit(rest.front()));
    return value;
  }
  int64_t zone_offset_seconds() {
    if (skip('Z')) return 0;
    const int sign = skip('+') ? 1 : skip('-') ? -1 : 0;
    is_valid = is_valid && sign != 0;
    return sign * hours_and_minutes_as_seconds();
  }
};

}  // namespace

std::optional<std::string> format_decimal(ByteView unscaled, int64_t scale) {
  if (unscaled.empty() || unscaled.size() > max_decimal_digits / 2 || scale < -max_decimal_digits ||
      scale > max_decimal_digits)
    return std::nullopt;
  Bytes magnitude = to_bytes(unscaled);
  if (is_negative(unscaled.front())) negate(magnitude);
  std::string text;  // least significant digit first
  for (size_t first = 0;;) {
    while (first < magnitude.size() && magnitude[first] == std::byte{0}) ++first;
    if (first == magnitude.size()) break;
    unsigned remainder = 0;
    for (size_t i = first; i < magnitude.size(); ++i) {
      remainder = remainder << 8 | std::to_integer<unsigned>(magnitude[i]);
      magnitude[i] = static_cast<std::byte>(remainder / 10);
      remainder %= 10;
    }
    text += static_cast<char>('0' + remainder);
  }
  if (scale < 0 && !text.empty()) text.insert(0, static_cast<size_t>(-scale), '0');
  const auto fraction_digits = static_cast<size_t>(std::max<int64_t>(scale, 0));
  if (text.size() <= fraction_digits) text.resize(fraction_digits + 1, '0');
  if (fraction_digits > 0) text.insert(fraction_digits, ".");
  if (is_negative(unscaled.front())) text += '-';
  std::ranges::reverse(text);
  return text;
}

std::optional<Bytes> parse_decimal(std::string_view text, int64_t scale, int64_t precision) {
  const bool has_minus = text.starts_with('-');
  text.remove_prefix(has_minus ? 1 : 0);
  int16_t exponent = 0;
  if (const size_t e = text.find_first_of("eE"); e != std::string_view::npos) {
    const std::string_view tail = text.substr(e + (text.substr(e + 1).starts_with('+') ? 2 : 1));
    const auto [end, error] = std::from_chars(tail.data(), tail.data() + tail.size(), exponent);
    if (error != std::errc() || end != tail.data() + tail.size()) return std::nullopt;
    text = text.substr(0, e);
  }
  std::string digits(text);
  int64_t shift = scale + exponent;  // how many zeros to append to `digits`
  if (const size_t point = digits.find('.'); point != std::string::npos) {
    digits.erase(point, 1);
    shift -= static_cast<int64_t>(digits.size() - point);
  }
  if (digits.empty() || !std::ranges::all_of(digits, is_digit)) return std::nullopt;
  digits.erase(0, digits.find_first_not_of('0'));
  if (digits.empty()) return Bytes(1);
  for (; shift < 0 && digits.ends_with('0'); ++shift) digits.pop_back();
  if (shift < 0 || std::ssize(digits) + shift > std::min<int64_t>(precision, max_decimal_digits)) return std::nullopt;
  digits.append(static_cast<size_t>(shift), '0');

  Bytes number(digits.size() / 2 + 2);
  for (const char digit : digits) {
    auto carry = static_cast<unsigned>(digit - '0');
    for (size_t i = number.size(); i-- > 0; carry >>= 8) {
      carry += 10 * std::to_integer<unsigned>(number[i]);
      number[i] = static_cast<std::byte>(carry);
    }
  }
  if (has_minus) negate(number);
  size_t first = 0;
  while (first + 1 < number.size() && number[first] == number.front() && is_negative(number[first + 1]) == has_minus)
    ++first;
  return to_bytes(ByteView(number).subspan(first));
}

std::string format_uuid(ByteView bytes) {
  std::string text = to_hex(bytes);
  for (const size_t position : {8U, 13U, 18U, 23U}) text.insert(position, "-");
  return text;
}

std::optional<Bytes> parse_uuid(std::string_view text) {
  std::string digits(text);
  std::erase(digits, '-');
  if (digits.size() != 32 || digits.find_first_not_of("0123456789abcdefABCDEF") != std::string::npos)
    return std::nullopt;
  return from_hex(digits);
}

void append_time(std::string& json, int64_t count, TimeUnit unit) {
  using enum TimeUnit::Kind;
  const auto [seconds, fraction] = divide(count, power_of_ten(unit.digits));
  const auto [day, second] = divide(seconds, unit.kind == date ? 1 : seconds_per_day);
  if (unit.kind == time ? day != 0 : day < first_day || day > last_day) return append_number(json, count);
  json += '"';
  if (unit.kind != time) {
    const std::chrono::year_month_day calendar(std::chrono::sys_days{std::chrono::days(day)});
    append_padded(json, "", static_cast<int>(calendar.year()), 4);
    append_padded(json, "-", static_cast<unsigned>(calendar.month()), 2);
    append_padded(json, "-", static_cast<unsigned>(calendar.day()), 2);
  }
  if (unit.kind != date) {
    append_padded(json, unit.kind == time ? "" : "T", second / 3600, 2);
    append_padded(json, ":", second / 60 % 60, 2);
    append_padded(json, ":", second % 60, 2);
    if (unit.digits > 0) append_padded(json, ".", fraction, unit.digits);
  }
  json += unit.kind == timestamp ? "Z\"" : "\"";
}

std::optional<int64_t> parse_time(std::string_view text, TimeUnit unit) {
  using enum TimeUnit::Kind;
  TimeScanner scanner{.rest = text};
  int64_t count = unit.kind == time ? 0 : scanner.days();
  if (unit.kind != date) {
    if (unit.kind != time && !scanner.skip('T') && !scanner.skip(' ')) return std::nullopt;
    int64_t seconds = count * seconds_per_day + scanner.hours_and_minutes_as_seconds();
    seconds += scanner.number(":", 2, 59);
    int64_t fraction = scanner.fraction(unit.digits);
    if (unit.kind == timestamp) seconds -= scanner.zone_offset_seconds();
    if (seconds < 0) {  // the lowest counts would overflow before their fraction is added
      ++seconds;
      fraction -= power_of_ten(unit.digits);
    }
    if (__builtin_mul_overflow(seconds, power_of_ten(unit.digits), &count) ||
        __builtin_add_overflow(count, fraction, &count))
      return std::nullopt;
  }
  if (!scanner.is_valid || !scanner.rest.empty()) return std::nullopt;
  return count;
}

}  // namespace moldau::serde
