#include "tooling/dead_letters.h"

#include <algorithm>

#include "base/human_readable.h"
#include "client/admin/configs.h"
#include "client/groups/groups.h"
#include "tooling/decoded_records.h"

namespace moldau::tooling {

using client::client_result;
using client::DeadLetter;
using client::task;
using client::TopicPartition;

task<client_result<>> DeadLetterReader::begin(bool from_beginning) {
  MOLDAU_CO_TRY(const auto topic, co_await cluster_.topic(topic_));
  std::vector<client::OffsetQuery> queries;
  for (size_t i = 0; i < topic->partitions.size(); ++i) {
    queries.push_back({{topic_, static_cast<int32_t>(i)}, client::earliest_offset});
    queries.push_back({{topic_, static_cast<int32_t>(i)}, client::latest_offset});
  }
  MOLDAU_CO_TRY(const auto found, co_await client::find_offsets(cluster_, queries, client::Isolation::read_committed));
  for (size_t i = 0; i < found.size(); ++i) {
    if (found[i].error) co_return fail(*found[i].error);
    (i % 2 == 0 ? positions_ : end_offsets_)[found[i].partition] = found[i].offset;
  }
  if (!from_beginning) {
    MOLDAU_CO_TRY(const auto resend_offsets,
                  co_await client::committed_offsets(cluster_, std::string(client::resend_group_id)));
    for (const client::CommittedOffset& entry : resend_offsets)
      if (const auto it = positions_.find(entry.partition); it != positions_.end())
        it->second = std::max(it->second, entry.offset);
  }
  for (const auto& [partition, offset] : positions_)
    if (offset < end_offsets_[partition]) fetcher_.assign(partition, offset);
  co_return client_result<>{};
}

task<client_result<std::vector<DeadLetter>>> DeadLetterReader::read(int64_t deadline_ms) {
  std::vector<DeadLetter> dead_letters;
  while (dead_letters.empty() && !fetcher_.positions().empty()) {
    MOLDAU_CO_TRY(const auto fetched, co_await fetcher_.poll(500));
    for (const client::FetchedPartition& entry : fetched) {
      const int64_t end = end_offsets_[entry.partition];
      for (const client::FetchedRecord& record : entry.records) {
        if (record.offset >= end) break;
        auto dead_letter = client::read_dead_letter(entry.partition, record);
        if (dead_letter)
          dead_letters.push_back(*std::move(dead_letter));
        else if (!co_await may_skip_invalid_records())
          co_return fail(std::move(dead_letter).error());
      }
      if (entry.error && !client::should_retry(*entry.error)) co_return fail(*entry.error);
      positions_[entry.partition] = std::min(entry.next_offset, end);
      if (entry.next_offset >= end) fetcher_.unassign(entry.partition);
    }
    if (cluster_.environment().uptime_ms() >= deadline_ms) break;
  }
  co_return dead_letters;
}

int64_t DeadLetterReader::remaining_offsets() const {
  int64_t count = 0;
  for (const auto& [partition, offset] : positions_) count += std::max<int64_t>(end_offsets_.at(partition) - offset, 0);
  return count;
}

// Whether records that are not valid dead letters may be skipped. Any producer can write to a dead-letter topic, and
// such a record must not block the dead letters after it. In a regular topic, however, the record means that the user
// specified the wrong topic, which is an error. If the topic config cannot be read (for example, without
// DescribeConfigs permission), the topic is classified by its name prefix.
task<bool> DeadLetterReader::may_skip_invalid_records() {
  if (!is_dead_letter_topic_) {
    const std::string name(client::dead_letter_enable_config);
    auto configs = co_await client::describe_topic_configs(cluster_, {topic_}, {name});
    is_dead_letter_topic_ =
        configs ? (*configs)[topic_][name].value == "true" : topic_.starts_with(client::default_dead_letter_prefix);
  }
  co_return is_dead_letter_topic_;
}

boost::json::object dead_letter_json(const DeadLetter& dead_letter, serde::RecordCodec& codec, size_t max_field_bytes) {
  boost::json::object json{{"partition", dead_letter.topic.partition},
                           {"offset", dead_letter.offset},
                           {"timestamp", dead_letter.timestamp_ms},
                           {"group", dead_letter.group},
                           {"reason", dead_letter.reason},
                           {"deliveries", dead_letter.delivery_count},
                           {"source",
                            {{"topic", dead_letter.source.topic},
                             {"partition", dead_letter.source.partition},
                             {"offset", dead_letter.source_offset}}}};
  for (const serde::Side side : {serde::Side::key, serde::Side::value}) {
    const std::optional<Bytes>& bytes = side == serde::Side::key ? dead_letter.record.key : dead_letter.record.value;
    if (!bytes) continue;
    const serde::Decoded decoded = codec.decode(dead_letter.source.topic, side, *bytes, dead_letter.record.headers);
    json[name_of(side)] = shortened(readable_text(decoded, *bytes), max_field_bytes);
    if (!decoded.error.empty()) json[fmt::format("{}_error", name_of(side))] = decoded.error;
  }
  return json;
}

}  // namespace moldau::tooling
