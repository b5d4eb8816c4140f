// A dead letter (KIP-1191): a record that a share group gave up on, as written by the broker to a dead-letter topic.
#pragma once

#include <string>
#include <string_view>

#include "client/fetcher.h"
#include "client/producer.h"

namespace moldau::client {

// The topic config that allows a topic to receive dead letters, and the group config that names a share group's
// dead-letter topic.
inline constexpr std::string_view dead_letter_enable_config = "errors.deadletterqueue.group.enable";
inline constexpr std::string_view dead_letter_topic_config = "errors.deadletterqueue.topic.name";
// The prefix of dead-letter topic names, unless the broker config errors.deadletterqueue.topic.name.prefix overrides
// it.
inline constexpr std::string_view default_dead_letter_prefix = "dlq.";
// The prefix of the headers that identify a dead letter's source.
inline constexpr std::string_view dead_letter_header_prefix = "__dlq.errors.";
// The consumer group whose committed offsets track which dead letters have been resent.
inline constexpr std::string_view resend_group_id = "moldau.dead-letters";

struct DeadLetter {
  TopicPartition topic;  // where the dead letter is stored
  int64_t offset = -1;
  int64_t timestamp_ms = -1;
  TopicPartition source;  // where the original record is stored
  int64_t source_offset = -1;
  std::string source_topic_id;  // empty if written by Apache Kafka
  std::string group;
  std::string delivery_count;
  std::string reason;
  // A copy of the original record, or only its topic and partition if the group does not copy records.
  OutgoingRecord record;

  [[nodiscard]] bool has_record_copy() const { return record.key || record.value || !record.headers.empty(); }
};

// Fails if the record lacks the source headers. Headers are untrusted, so the strings in the result are made printable
// and truncated.
[[nodiscard]] client_result<DeadLetter> read_dead_letter(const TopicPartition& partition, const FetchedRecord& record);

}  // namespace moldau::client
