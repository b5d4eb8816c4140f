#include "doctor/detectors/formatting.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/human_readable.h"

namespace moldau::doctor {

std::string format_partition(const client::TopicPartition& partition) {
  return fmt::format("{}-{}", partition.topic, partition.partition);
}

std::string format_records(const client::RecordTotal& total) {
  return (total.is_estimate ? "about " : "") + pluralize(static_cast<size_t>(total.records), "record");
}

std::string format_list(const std::vector<std::string>& names, size_t max_names) {
  std::string text;
  for (size_t i = 0; i < std::min(names.size(), max_names); ++i) text += (i == 0 ? "" : ", ") + names[i];
  if (names.size() > max_names)
    text += fmt::format(" and {} more", format_count(static_cast<int64_t>(names.size() - max_names)));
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
  size_t prefix_bytes = std::min(bytes->size(), max_bytes);
  // Do not split a UTF-8 character.
  while (prefix_bytes > 0 && prefix_bytes < bytes->size() &&
         ((*bytes)[prefix_bytes] & std::byte{0xC0}) == std::byte{0x80})
    --prefix_bytes;
  const std::string_view text = as_text(ByteView(*bytes).first(prefix_bytes));
  const std::string_view ellipsis = prefix_bytes < bytes->size() ? "..." : "";
  return is_utf8(text) ? fmt::format("\"{}{}\"", printable(text), ellipsis)
                       : fmt::format("0x{}{}", to_hex(ByteView(*bytes).first(prefix_bytes)), ellipsis);
}

}  // namespace moldau::doctor
