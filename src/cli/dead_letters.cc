#include "cli/dead_letters.h"

#include <algorithm>

#include "base/readable.h"
#include "client/configs.h"
#include "client/groups.h"

namespace moldau::cli {

using client::client_result;
using client::DeadLetter;
using client::task;
using client::TopicPartition;

task<client_result<>> DeadLetterReader::begin(bool from_first) {
  MOLDAU_CO_TRY(const auto topic, co_await cluster_.topic(topic_));
  std::vector<client::OffsetQuery> queries;
  for (size_t i = 0; i < topic->partitions.size(); ++i) {
    queries.push_back({{topic_, static_cast<int32_t>(i)}, client::earliest_offset});
    queries.push_back({{topic_, static_cast<int32_t>(i)}, client::latest_offset});
  }
  MOLDAU_CO_TRY(const auto found, co_await client::find_offsets(cluster_, queries, client::Isolation::read_committed));
  for (size_t i = 0; i < found.size(); ++i) {
    if (found[i].error) co_return fail(*found[i].error);
    (i % 2 == 0 ? positions_ : ends_)[found[i].partition] = found[i].offset;
  }
  if (!from_first) {
    MOLDAU_CO_TRY(const auto resent,
                  co_await client::committed_offsets(cluster_, std::string(client::resending_group)));
    for (const client::CommittedOffset& one : resent)
      if (const auto at = positions_.find(one.partition); at != positions_.end())
        at->second = std::max(at->second, one.offset);
  }
  for (const auto& [partition, offset] : positions_)
    if (offset < ends_[partition]) fetcher_.assign(partition, offset);
  co_return client_result<>{};
}

task<client_result<std::vector<DeadLetter>>> DeadLetterReader::read(int64_t deadline_ms) {
  std::vector<DeadLetter> letters;
  while (letters.empty() && !fetcher_.positions().empty()) {
    MOLDAU_CO_TRY(const auto fetched, co_await fetcher_.poll(500));
    for (const client::FetchedPartition& one : fetched) {
      const int64_t end = ends_[one.partition];
      for (const client::FetchedRecord& record : one.records) {
        if (record.offset >= end) break;
        auto letter = client::read_dead_letter(one.partition, record);
        if (letter)
          letters.push_back(*std::move(letter));
        else if (!co_await may_skip_strays())
          co_return fail(std::move(letter).error());
      }
      if (one.error && !client::is_worth_retrying(*one.error)) co_return fail(*one.error);
      positions_[one.partition] = std::min(one.next_offset, end);
      if (one.next_offset >= end) fetcher_.unassign(one.partition);
    }
    if (cluster_.environment().uptime_ms() >= deadline_ms) break;
  }
  co_return letters;
}

int64_t DeadLetterReader::unread() const {
  int64_t count = 0;
  for (const auto& [partition, offset] : positions_) count += std::max<int64_t>(ends_.at(partition) - offset, 0);
  return count;
}

// Any producer can write to a dead-letter topic, and a stray record must not block the dead letters after it. In any
// other topic, such a record means that the user specified the wrong topic. If the topic config cannot be read, for
// example without DescribeConfigs permission, the topic name decides.
task<bool> DeadLetterReader::may_skip_strays() {
  if (!takes_dead_letters_) {
    const std::string name(client::takes_dead_letters_config);
    auto configs = co_await client::configs_of_topics(cluster_, {topic_}, {name});
    takes_dead_letters_ =
        configs ? (*configs)[topic_][name].value == "true" : topic_.starts_with(client::usual_dead_letter_prefix);
  }
  co_return takes_dead_letters_;
}

boost::json::object letter_json(const DeadLetter& letter) {
  boost::json::object json{
      {"partition", letter.topic.partition},
      {"offset", letter.offset},
      {"timestamp", letter.timestamp_ms},
      {"group", letter.group},
      {"reason", letter.reason},
      {"deliveries", letter.deliveries},
      {"source",
       {{"topic", letter.source.topic}, {"partition", letter.source.partition}, {"offset", letter.source_offset}}}};
  if (letter.record.key) json["key"] = printable(as_text(*letter.record.key));
  if (letter.record.value) json["value"] = printable(as_text(*letter.record.value));
  return json;
}

}  // namespace moldau::cli
