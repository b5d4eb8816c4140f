// Case conversion, trimming, lists and numbers, independent of the locale. Bytes outside ASCII are left unchanged.
#pragma once

#include <charconv>
#include <cstdint>
#include <limits>
#include <optional>
#include <ranges>
#include <string>
#include <string_view>
#include <vector>

namespace moldau {

[[nodiscard]] constexpr char upper_case(char c) { return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c; }
[[nodiscard]] constexpr char lower_case(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; }

[[nodiscard]] inline std::string upper_case(std::string_view text) {
  std::string upper(text);
  for (char& c : upper) c = upper_case(c);
  return upper;
}
[[nodiscard]] inline std::string lower_case(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) c = lower_case(c);
  return lower;
}

// Strips leading and trailing characters up to U+0020, like Java's String.trim.
[[nodiscard]] constexpr std::string_view trimmed(std::string_view text) {
  while (!text.empty() && static_cast<unsigned char>(text.front()) <= ' ') text.remove_prefix(1);
  while (!text.empty() && static_cast<unsigned char>(text.back()) <= ' ') text.remove_suffix(1);
  return text;
}

// The parts of `text` between separators, as views of it. An empty text has no parts.
[[nodiscard]] constexpr auto parts_of(std::string_view text, char separator) {
  return text | std::views::split(separator) | std::views::transform([](auto part) { return std::string_view(part); });
}

// The entries of a comma-separated list, trimmed. Skips empty entries.
[[nodiscard]] inline std::vector<std::string> list_entries(std::string_view text) {
  std::vector<std::string> entries;
  for (const std::string_view part : parts_of(text, ','))
    if (!trimmed(part).empty()) entries.emplace_back(trimmed(part));
  return entries;
}

// Null unless all of `text` is a decimal number in [min, max], without spaces or a plus sign.
template <class Number = int64_t>
[[nodiscard]] std::optional<Number> parse_number(
    std::string_view text, std::type_identity_t<Number> min = std::numeric_limits<Number>::lowest(),
    std::type_identity_t<Number> max = std::numeric_limits<Number>::max()) {
  Number number{};
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  const bool is_valid = error == std::errc{} && end == text.data() + text.size() && number >= min && number <= max;
  return is_valid ? std::optional(number) : std::nullopt;
}

}  // namespace moldau
