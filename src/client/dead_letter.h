// A dead letter (KIP-1191): a record that a share group gave up, as its brokers write it to a topic of its own.
#pragma once

#include <string>
#include <string_view>

#include "client/fetcher.h"
#include "client/producer.h"

namespace moldau::client {

// The settings of a topic that takes dead letters, and of a group that writes them.
inline constexpr std::string_view takes_dead_letters_config = "errors.deadletterqueue.group.enable";
inline constexpr std::string_view dead_letter_topic_config = "errors.deadletterqueue.topic.name";
// Of the names of such topics, unless the brokers' errors.deadletterqueue.topic.name.prefix says otherwise.
inline constexpr std::string_view usual_dead_letter_prefix = "dlq.";
// Of the headers that say where a letter comes from.
inline constexpr std::string_view dead_letter_header_prefix = "__dlq.errors.";
// Its committed offsets say which letters have been sent back.
inline constexpr std::string_view resending_group = "moldau.dead-letters";

struct DeadLetter {
  TopicPartition topic;  // of the letter
  int64_t offset = -1;
  int64_t timestamp_ms = -1;
  TopicPartition source;  // of the record
  int64_t source_offset = -1;
  std::string source_topic_id;  // empty in letters of Apache Kafka
  std::string group;
  std::string deliveries;
  std::string reason;
  // What the letter holds of the record: everything, or nothing but its place if the group does not copy records.
  OutgoingRecord record;

  [[nodiscard]] bool has_copy() const { return record.key || record.value || !record.headers.empty(); }
};

// Fails for records that do not say where they come from. Anybody may have written the headers, so the texts of the
// result are printable and short.
[[nodiscard]] client_result<DeadLetter> read_dead_letter(const TopicPartition& partition, const FetchedRecord& record);

}  // namespace moldau::client
