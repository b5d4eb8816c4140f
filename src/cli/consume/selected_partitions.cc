#include "cli/consume/selected_partitions.h"

#include <algorithm>
#include <numeric>
#include <set>

#include "client/record_counts.h"
#include "protocol/topic_name.h"

namespace moldau::cli {

using client::client_result;
using client::task;
using client::TopicPartition;

namespace {

task<client_result<PartitionPositions>> list_offsets_at(client::Cluster& cluster,
                                                        const std::vector<TopicPartition>& partitions,
                                                        int64_t timestamp, client::Isolation isolation) {
  std::vector<client::OffsetQuery> queries;
  for (const TopicPartition& partition : partitions) queries.push_back({partition, timestamp});
  MOLDAU_CO_TRY(const auto found, co_await client::find_offsets(cluster, std::move(queries), isolation));
  PartitionPositions offsets;
  for (const client::ListOffsetsResult& entry : found) {
    if (entry.error) co_return fail(client::Error(*entry.error));
    offsets[entry.partition] = entry.offset;
  }
  co_return offsets;
}

void insert_all_partitions(const client::TopicMetadata& topic, std::set<TopicPartition>& partitions) {
  for (size_t i = 0; i < topic.partitions.size(); ++i) partitions.insert({topic.name, static_cast<int32_t>(i)});
}

}  // namespace

task<client_result<std::vector<TopicPartition>>> find_selected_partitions(client::Cluster& cluster,
                                                                          const Selection& selection,
                                                                          std::string& missing_topic) {
  std::set<TopicPartition> partitions;
  for (const tooling::PartitionList& list : selection.named) {
    const auto topic = co_await cluster.topic(list.topic);
    if (!topic) {
      missing_topic = list.topic;
      co_return fail(client::Error(topic.error()));
    }
    if (list.partitions.empty()) insert_all_partitions(**topic, partitions);
    for (const int32_t index : list.partitions) partitions.insert({list.topic, index});
  }
  if (selection.pattern) {
    MOLDAU_CO_TRY(auto topics, co_await cluster.all_topics());
    std::erase_if(topics, [&](const client::TopicMetadata& topic) {
      return topic.is_internal || protocol::is_internal_topic(topic.name) ||
             topic.name == protocol::remote_log_metadata_topic || !selection.matches(topic.name);
    });
    cluster.cache_topics(topics);  // saves a request per topic
    for (const client::TopicMetadata& topic : topics) insert_all_partitions(topic, partitions);
  }
  co_return std::vector(partitions.begin(), partitions.end());
}

// Moves each offset back until `wanted` records follow it. Markers and compaction gaps make that more than `wanted`
// offsets.
static task<client_result<>> include_records(client::Cluster& cluster, PartitionPositions& offsets,
                                             const PartitionPositions& ends, int64_t wanted) {
  struct Search {
    int64_t enough = -1;  // an offset with enough records after it, once one is known
    int64_t too_few = 0;
  };
  std::map<TopicPartition, Search> searches;
  for (const auto& [partition, offset] : offsets) searches[partition].too_few = offset + 1;
  while (!searches.empty()) {
    std::vector<client::CountQuery> queries;
    for (const auto& [partition, search] : searches)
      queries.push_back({partition, offsets[partition], ends.at(partition)});
    MOLDAU_CO_TRY(const auto counts, co_await client::count_records(cluster, queries));
    for (size_t i = 0; i < queries.size(); ++i) {
      const TopicPartition& partition = queries[i].partition;
      Search& search = searches[partition];
      int64_t& offset = offsets[partition];
      const bool is_unknown =
          !counts[i] || (counts[i]->is_estimate && search.enough < 0 && counts[i]->records >= wanted);
      (is_unknown || counts[i]->records >= wanted || offset <= counts[i]->start_offset ? search.enough
                                                                                       : search.too_few) = offset;
      if (search.enough < 0) {
        offset = std::max(counts[i]->start_offset, offset - (ends.at(partition) - offset));
      } else if (search.too_few - search.enough > 1) {
        offset = std::midpoint(search.enough, search.too_few);
      } else {
        offset = search.enough;
        searches.erase(partition);
      }
    }
  }
  co_return client_result<>{};
}

task<client_result<PartitionPositions>> find_start_offsets(client::Cluster& cluster,
                                                           std::vector<TopicPartition> partitions, Position start,
                                                           client::Isolation isolation) {
  MOLDAU_CO_TRY(auto offsets, co_await list_offsets_at(cluster, partitions, client::earliest_offset, isolation));
  MOLDAU_CO_TRY(auto ends, co_await list_offsets_at(cluster, partitions, client::latest_offset, isolation));
  PartitionPositions at_time;
  if (start.kind == Position::Kind::time) {
    MOLDAU_CO_TRY(at_time, co_await list_offsets_at(cluster, partitions, start.value, isolation));
  }
  for (auto& [partition, offset] : offsets) {
    const int64_t size = std::max<int64_t>(0, ends[partition] - offset);
    switch (start.kind) {
      case Position::Kind::after_start:
        offset += std::min(start.value, size);
        break;
      case Position::Kind::before_end:
        offset += size - std::min(start.value, size);
        break;
      case Position::Kind::offset:
        offset = start.value;
        break;
      case Position::Kind::time:
        offset = at_time[partition] < 0 ? offset + size : at_time[partition];
        break;
    }
  }
  if (start.kind == Position::Kind::before_end && start.value > 0)
    MOLDAU_CO_CHECK(co_await include_records(cluster, offsets, ends, start.value));
  co_return offsets;
}

bool is_missing_match(const Selection& selection, const client::Error& error) {
  return selection.pattern && error.code == protocol::ErrorCode::unknown_topic_or_partition;
}

task<client_result<>> EndOffsets::update(client::Cluster& cluster, const PartitionPositions& positions) {
  if (!selection_.has_ended(current_time_ms())) co_return client_result<>{};
  std::vector<TopicPartition> unknown;
  for (const auto& [partition, position] : positions)
    if (!ends_.contains(partition)) unknown.push_back(partition);
  if (unknown.empty()) co_return client_result<>{};
  MOLDAU_CO_TRY(auto ends, co_await list_offsets_at(cluster, unknown, client::latest_offset, isolation_));
  if (selection_.until_ms) {
    MOLDAU_CO_TRY(const auto at_time, co_await list_offsets_at(cluster, unknown, *selection_.until_ms, isolation_));
    for (const auto& [partition, offset] : at_time)
      if (offset >= 0) ends[partition] = std::min(ends[partition], offset);
  }
  ends_.merge(ends);
  co_return client_result<>{};
}

void EndOffsets::observe(const client::FetchedPartition& fetched) {
  if (!selection_.until_ms || ends_.contains(fetched.partition)) return;
  const auto later = std::ranges::find_if(
      fetched.records, [&](const auto& record) { return record.timestamp_ms >= *selection_.until_ms; });
  if (later != fetched.records.end()) ends_[fetched.partition] = later->offset;
}

int64_t EndOffsets::at(const TopicPartition& partition) const {
  const auto end = ends_.find(partition);
  return std::min(end == ends_.end() ? INT64_MAX : end->second, selection_.until_offset.value_or(INT64_MAX));
}

std::vector<TopicPartition> EndOffsets::finished(const PartitionPositions& positions) const {
  std::vector<TopicPartition> partitions;
  for (const auto& [partition, position] : positions)
    if (position >= at(partition)) partitions.push_back(partition);
  return partitions;
}

}  // namespace moldau::cli
