#include "protocol/topic_name.h"

#include <fmt/format.h>

#include <algorithm>

namespace moldau::protocol {

namespace {

bool is_legal_topic_char(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' || c == '_' || c == '-';
}

// Kafka measures names in UTF-16 code units: a four-byte UTF-8 character counts as two.
size_t java_length(std::string_view utf8) {
  size_t length = 0;
  for (const char c : utf8) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte >= 0xf0) {
      length += 2;
    } else if (byte < 0x80 || byte >= 0xc0) {
      length += 1;
    }
  }
  return length;
}

}  // namespace

std::optional<std::string> topic_name_error(std::string_view name) {
  constexpr std::string_view prefix = "Topic name is invalid: ";
  if (name.empty()) return fmt::format("{}the empty string is not allowed", prefix);
  if (name == "." || name == "..") return fmt::format("{}'{}' is not allowed", prefix, name);
  if (java_length(name) > topic_name_max_length)
    return fmt::format("{}the length of '{}' is longer than the max allowed length {}", prefix, name,
                       topic_name_max_length);
  if (!std::ranges::all_of(name, is_legal_topic_char))
    return fmt::format("{}'{}' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'",
                       prefix, name);
  return std::nullopt;
}

bool has_collision_characters(std::string_view name) { return name.find_first_of("._") != std::string_view::npos; }

bool do_topic_names_collide(std::string_view a, std::string_view b) {
  const auto normalize = [](char c) { return c == '.' ? '_' : c; };
  return std::ranges::equal(a, b, {}, normalize, normalize);
}

bool is_internal_topic(std::string_view name) {
  return name == offsets_topic || name == transaction_state_topic || name == share_group_state_topic ||
         name == schedule_state_topic;
}

}  // namespace moldau::protocol
