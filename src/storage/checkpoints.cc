#include "storage/checkpoints.h"

#include <fmt/compile.h>
#include <fmt/format.h>

#include <optional>

#include "base/text.h"

namespace moldau::storage {
namespace {

// Removes and returns the first line of `rest`. Returns null if `rest` is empty.
std::optional<std::string_view> next_line(std::string_view& rest) {
  if (rest.empty()) return std::nullopt;
  const size_t end = rest.find('\n');
  std::string_view line = rest.substr(0, end);
  rest.remove_prefix(end == std::string_view::npos ? rest.size() : end + 1);
  if (line.ends_with('\r')) line.remove_suffix(1);
  return line;
}

std::vector<std::string_view> split_fields(std::string_view line) {
  std::vector<std::string_view> fields;
  while (true) {
    const size_t begin = line.find_first_not_of(" \t");
    if (begin == std::string_view::npos) return fields;
    line.remove_prefix(begin);
    const size_t end = line.find_first_of(" \t");
    fields.push_back(line.substr(0, end));
    line.remove_prefix(end == std::string_view::npos ? line.size() : end);
  }
}

// Parses the two header lines, then passes each entry's fields to `parse_entry`, which returns whether they are valid.
// An empty file has no entries: Kafka creates these files empty and fills them at its first checkpoint.
template <class ParseEntry>
result<void, CheckpointError> decode_entries(ByteView text, ParseEntry parse_entry) {
  std::string_view rest = as_text(text);
  if (rest.empty()) return {};
  const auto version = next_line(rest);
  if (!version || parse_number<int32_t>(*version) != 0)
    return fail(fmt::format("unknown version '{}'", version.value_or("")));
  const auto count_line = next_line(rest);
  const auto count = count_line ? parse_number<int32_t>(*count_line) : std::nullopt;
  if (!count || *count < 0) return fail(CheckpointError("invalid entry count on line 2"));
  int32_t entry_count = 0;
  while (const auto line = next_line(rest)) {
    if (line->empty() && rest.empty()) break;
    if (!parse_entry(split_fields(*line)))
      return fail(fmt::format("malformed entry on line {}: '{}'", entry_count + 3, *line));
    ++entry_count;
  }
  if (entry_count != *count) return fail(fmt::format("expected {} entries but found {}", *count, entry_count));
  return {};
}

}  // namespace

Bytes encode_partition_offsets(const std::vector<PartitionOffset>& entries) {
  fmt::memory_buffer text;
  fmt::format_to(fmt::appender(text), "0\n{}\n", entries.size());
  for (const PartitionOffset& entry : entries)
    fmt::format_to(fmt::appender(text), FMT_COMPILE("{} {} {}\n"), entry.topic, entry.partition, entry.offset.value());
  return to_bytes(std::string_view(text.data(), text.size()));
}

result<std::vector<PartitionOffset>, CheckpointError> decode_partition_offsets(ByteView text) {
  std::vector<PartitionOffset> entries;
  MOLDAU_CHECK(decode_entries(text, [&entries](const std::vector<std::string_view>& parts) {
    if (parts.size() != 3) return false;
    const auto partition = parse_number<int32_t>(parts[1]);
    const auto offset = parse_number<int64_t>(parts[2]);
    if (!partition || !offset) return false;
    entries.push_back({std::string(parts[0]), *partition, Offset(*offset)});
    return true;
  }));
  return entries;
}

Bytes encode_leader_epochs(const LeaderEpochs& epochs) {
  std::string text = fmt::format("0\n{}\n", epochs.entries().size());
  for (const EpochEntry& entry : epochs.entries())
    text += fmt::format("{} {}\n", entry.epoch.value(), entry.start_offset.value());
  return to_bytes(text);
}

result<LeaderEpochs, CheckpointError> decode_leader_epochs(ByteView text) {
  LeaderEpochs epochs;
  if (text.empty()) return epochs;
  MOLDAU_CHECK(decode_entries(text, [&epochs](const std::vector<std::string_view>& parts) {
    if (parts.size() != 2) return false;
    const auto epoch = parse_number<int32_t>(parts[0]);
    const auto start = parse_number<int64_t>(parts[1]);
    if (!epoch || !start || *epoch < 0 || *start < 0) return false;
    epochs.assign(LeaderEpoch(*epoch), Offset(*start));
    return true;
  }));
  return epochs;
}

Bytes encode_partition_metadata(Uuid topic_id) { return to_bytes(fmt::format("version: 0\ntopic_id: {}", topic_id)); }

result<Uuid, CheckpointError> decode_partition_metadata(ByteView text) {
  std::string_view rest = as_text(text);
  const auto field = [](std::optional<std::string_view> line,
                        std::string_view name) -> std::optional<std::string_view> {
    if (!line || !line->starts_with(name)) return std::nullopt;
    const auto parts = split_fields(line->substr(name.size()));
    return parts.size() == 1 ? std::optional(parts[0]) : std::nullopt;
  };
  const auto version = field(next_line(rest), "version:");
  if (!version || parse_number<int32_t>(*version) != 0)
    return fail(CheckpointError("the first line is not 'version: 0'"));
  const auto id_text = field(next_line(rest), "topic_id:");
  const auto id = id_text ? Uuid::parse(*id_text) : std::nullopt;
  if (!id) return fail(CheckpointError("the second line is not 'topic_id: <id>'"));
  if (id->is_zero()) return fail(CheckpointError("the topic id is zero"));
  return *id;
}

}  // namespace moldau::storage
