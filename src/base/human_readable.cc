#include "base/human_readable.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <array>

namespace moldau {

namespace {

constexpr int64_t second_ms = 1000;
constexpr int64_t minute_ms = 60 * second_ms;
constexpr int64_t hour_ms = 60 * minute_ms;
constexpr int64_t day_ms = 24 * hour_ms;

}  // namespace

std::string format_timestamp(int64_t epoch_ms) {
  constexpr int64_t year_9999_ms = 253'402'300'799'999;
  if (epoch_ms < 0) return "-";
  if (epoch_ms > year_9999_ms) return fmt::format("@{}", epoch_ms);
  const auto seconds = static_cast<time_t>(epoch_ms / second_ms);
  return fmt::format("{:%Y-%m-%dT%H:%M:%S}.{:03}Z", fmt::gmtime(seconds), epoch_ms % second_ms);
}

std::string format_duration(int64_t duration_ms) {
  if (duration_ms < 0) return "-" + format_duration(-duration_ms);
  if (duration_ms < second_ms) return fmt::format("{} ms", duration_ms);
  if (duration_ms < minute_ms) return fmt::format("{}.{} s", duration_ms / second_ms, duration_ms % second_ms / 100);
  if (duration_ms < hour_ms)
    return fmt::format("{}m {}s", duration_ms / minute_ms, duration_ms % minute_ms / second_ms);
  if (duration_ms < day_ms) return fmt::format("{}h {}m", duration_ms / hour_ms, duration_ms % hour_ms / minute_ms);
  return fmt::format("{}d {}h", duration_ms / day_ms, duration_ms % day_ms / hour_ms);
}

std::string format_size(uint64_t bytes) {
  if (bytes < 1024) return fmt::format("{} B", bytes);
  constexpr std::array units{"KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
  double value = static_cast<double>(bytes) / 1024;
  size_t unit = 0;
  for (; value >= 1023.95 && unit + 1 < units.size(); ++unit) value /= 1024;
  return fmt::format("{:.1f} {}", value, units[unit]);
}

std::string format_count(int64_t count) {
  std::string digits = fmt::format("{}", count);
  const size_t first = count < 0 ? 1 : 0;
  for (size_t i = digits.size(); i > first + 3;) {
    i -= 3;
    digits.insert(i, 1, ',');
  }
  return digits;
}

std::string pluralize(size_t count, std::string_view noun) {
  return fmt::format("{} {}{}", format_count(static_cast<int64_t>(count)), noun, count == 1 ? "" : "s");
}

// Returns the length of the first character in bytes; 0 if it is not UTF-8.
static size_t first_character_bytes(std::string_view text) {
  for (size_t length = 1; length <= 4 && length <= text.size(); ++length)
    if (is_utf8(text.substr(0, length))) return length;
  return 0;
}

std::string printable(std::string_view text) {
  std::string escaped;
  while (!text.empty()) {
    const auto code = static_cast<unsigned char>(text.front());
    const size_t length = code < 0x80 ? 1 : first_character_bytes(text);
    if (code == '\n')
      escaped += "\\n";
    else if (code == '\t')
      escaped += "\\t";
    else if (code < 0x20 || code == 0x7F || length == 0)
      escaped += fmt::format("\\x{:02x}", code);
    else if (code == 0xC2 && static_cast<unsigned char>(text[1]) < 0xA0)  // a C1 control, which terminals obey too
      escaped += fmt::format("\\xc2\\x{:02x}", static_cast<unsigned char>(text[1]));
    else
      escaped += text.substr(0, length);
    text.remove_prefix(std::max<size_t>(length, 1));
  }
  return escaped;
}

std::string to_utf8(std::string text) {
  if (is_utf8(text)) return text;
  std::string valid;
  for (std::string_view rest = text; !rest.empty();) {
    const size_t length = first_character_bytes(rest);
    valid += length == 0 ? "\uFFFD" : rest.substr(0, length);
    rest.remove_prefix(std::max<size_t>(length, 1));
  }
  return valid;
}

bool is_utf8(std::string_view text) {
  for (size_t i = 0; i < text.size();) {
    const auto lead = static_cast<unsigned char>(text[i]);
    const size_t length = lead < 0x80                   ? 1
                          : lead >= 0xC2 && lead < 0xE0 ? 2
                          : lead >= 0xE0 && lead < 0xF0 ? 3
                          : lead >= 0xF0 && lead < 0xF5 ? 4
                                                        : 0;
    if (length == 0 || i + length > text.size()) return false;
    uint32_t code_point = length == 1 ? lead : lead & (0x7FU >> length);
    for (size_t j = 1; j < length; ++j) {
      const auto next = static_cast<unsigned char>(text[i + j]);
      if ((next & 0xC0) != 0x80) return false;
      code_point = code_point << 6 | (next & 0x3F);
    }
    const bool is_overlong = (length == 3 && code_point < 0x800) || (length == 4 && code_point < 0x10000);
    if (is_overlong || code_point > 0x10FFFF || (code_point >= 0xD800 && code_point < 0xE000)) return false;
    i += length;
  }
  return true;
}

}  // namespace moldau
