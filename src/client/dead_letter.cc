#include "client/dead_letter.h"

#include <fmt/format.h>

#include <charconv>
#include <map>
#include <optional>

#include "base/readable.h"

namespace moldau::client {

constexpr size_t longest_header_bytes = 300;  // above the maximum topic name length

template <class Number>
static std::optional<Number> parse_number(std::string_view text) {
  Number number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size() && number >= 0 ? std::optional(number) : std::nullopt;
}

client_result<DeadLetter> read_dead_letter(const TopicPartition& partition, const FetchedRecord& record) {
  DeadLetter letter{.topic = partition, .offset = record.offset, .timestamp_ms = record.timestamp_ms};
  std::map<std::string, std::string, std::less<>> said;
  for (const auto& [name, value] : record.headers) {
    if (name.starts_with(dead_letter_header_prefix))
      said.emplace(name.substr(dead_letter_header_prefix.size()),
                   value ? printable(as_text(*value).substr(0, longest_header_bytes)) : "");
    else
      letter.record.headers.emplace_back(name, value);
  }
  const auto source_partition = parse_number<int32_t>(said["partition"]);
  const auto source_offset = parse_number<int64_t>(said["offset"]);
  if (said["topic"].empty() || !source_partition || !source_offset)
    return fail(
        Error{.kind = Error::Kind::invalid,
              .message = fmt::format("the record at offset {} of {}-{} is not a dead letter", record.offset,
                                     partition.topic, partition.partition),
              .advice = "Specify a topic that is configured as a share group's errors.deadletterqueue.topic.name"});
  letter.source = {said["topic"], *source_partition};
  letter.source_offset = *source_offset;
  letter.source_topic_id = said["topic.id"];
  letter.group = said["group"];
  letter.deliveries = said["delivery.count"];
  letter.reason = said["message"];
  letter.record.topic = letter.source.topic;
  letter.record.partition = letter.source.partition;
  letter.record.key = record.key;
  letter.record.value = record.value;
  return letter;
}

}  // namespace moldau::client
