#include "client/dead_letter.h"

#include <fmt/format.h>

#include <map>
#include <optional>

#include "base/human_readable.h"
#include "base/text.h"

namespace moldau::client {

constexpr size_t max_header_bytes = 300;  // longer than any valid topic name

client_result<DeadLetter> read_dead_letter(const TopicPartition& partition, const FetchedRecord& record) {
  DeadLetter dead_letter{.topic = partition, .offset = record.offset, .timestamp_ms = record.timestamp_ms};
  std::map<std::string, std::string, std::less<>> error_headers;
  for (const auto& [name, value] : record.headers) {
    if (name.starts_with(dead_letter_header_prefix))
      error_headers.emplace(name.substr(dead_letter_header_prefix.size()),
                            value ? printable(as_text(*value).substr(0, max_header_bytes)) : "");
    else
      dead_letter.record.headers.emplace_back(name, value);
  }
  const auto source_partition = parse_number<int32_t>(error_headers["partition"], 0);
  const auto source_offset = parse_number<int64_t>(error_headers["offset"], 0);
  if (error_headers["topic"].empty() || !source_partition || !source_offset)
    return fail(
        Error{.kind = Error::Kind::invalid,
              .message = fmt::format("the record at offset {} of {}-{} is not a dead letter", record.offset,
                                     partition.topic, partition.partition),
              .advice = "Specify a topic that is configured as a share group's errors.deadletterqueue.topic.name"});
  dead_letter.source = {error_headers["topic"], *source_partition};
  dead_letter.source_offset = *source_offset;
  dead_letter.source_topic_id = error_headers["topic.id"];
  dead_letter.group = error_headers["group"];
  dead_letter.delivery_count = error_headers["delivery.count"];
  dead_letter.reason = error_headers["message"];
  dead_letter.record.topic = dead_letter.source.topic;
  dead_letter.record.partition = dead_letter.source.partition;
  dead_letter.record.key = record.key;
  dead_letter.record.value = record.value;
  return dead_letter;
}

}  // namespace moldau::client
