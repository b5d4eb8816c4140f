#include "doctor/detectors/formatting.h"

#include <fmt/format.h>

#include <algorithm>

namespace moldau::doctor {

std::string text_of(const client::TopicPartition& partition) {
  return fmt::format("{}-{}", partition.topic, partition.partition);
}

std::string list_of(const std::vector<std::string>& names, size_t shown) {
  std::string text;
  for (size_t i = 0; i < std::min(names.size(), shown); ++i) text += (i == 0 ? "" : ", ") + names[i];
  if (names.size() > shown)
    text += fmt::format(" and {} more", format_count(static_cast<int64_t>(names.size() - shown)));
  return text;
}

std::string percentage(int64_t part, int64_t whole) {
  if (whole <= 0) return "0%";
  int64_t percent = (part * 200 + whole) / (whole * 2);
  if (part > 0 && part < whole) percent = std::clamp<int64_t>(percent, 1, 99);
  return fmt::format("{}%", percent);
}

std::string quoted(const std::optional<Bytes>& bytes, size_t max_bytes) {
  if (!bytes) return "null";
  size_t shown = std::min(bytes->size(), max_bytes);
  // Do not split a UTF-8 character.
  while (shown > 0 && shown < bytes->size() && ((*bytes)[shown] & std::byte{0xC0}) == std::byte{0x80}) --shown;
  const std::string_view text = as_text(ByteView(*bytes).first(shown));
  const std::string_view more = shown < bytes->size() ? "..." : "";
  return is_utf8(text) ? fmt::format("\"{}{}\"", printable(text), more)
                       : fmt::format("0x{}{}", to_hex(ByteView(*bytes).first(shown)), more);
}

}  // namespace moldau::doctor
