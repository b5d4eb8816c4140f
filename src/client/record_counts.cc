#include "client/record_counts.h"

#include <algorithm>
#include <map>
#include <numeric>

#include "base/human_readable.h"
#include "client/fetcher.h"

namespace moldau::client {

namespace {

using CountResults = std::vector<client_result<RecordCount>>;
using FirstRecords = std::vector<client_result<std::optional<FetchedRecord>>>;

constexpr size_t ranges_per_round = 5'000;

task<client_result<>> check_leader(Cluster& cluster, const TopicPartition& partition) {
  MOLDAU_CO_TRY(const TopicPtr topic, co_await cluster.topic(partition.topic, false, false));
  const auto index = static_cast<size_t>(partition.partition);
  if (index < topic->partitions.size() && topic->partitions[index].leader_id < 0)
    co_return fail(server_error(protocol::ErrorCode::leader_not_available, name_of(partition)));
  co_return client_result<>{};
}

// Counts the queries at `indexes`, which are sorted by partition. Adds those that Apache Kafka leads to `uncounted`,
// with only their end offset.
task<client_result<>> count_at_leaders(Cluster& cluster, const std::vector<CountQuery>& queries,
                                       std::span<const size_t> indexes, CountResults& results,
                                       std::vector<size_t>& uncounted) {
  std::vector<OffsetQuery> lookups;
  for (const size_t index : indexes) {
    const CountQuery& query = queries[index];
    if (lookups.empty() || lookups.back().partition != query.partition) lookups.push_back({query.partition});
    lookups.back().counted_ranges.push_back(
        {.from_offset = query.from_offset, .to_offset = query.to_offset, .finds_first = query.finds_first});
  }
  MOLDAU_CO_TRY(const auto found, co_await find_offsets(cluster, lookups));
  auto index = indexes.begin();
  for (size_t i = 0; i < found.size(); ++i)
    for (size_t range = 0; range < lookups[i].counted_ranges.size(); ++range, ++index) {
      if (found[i].error) {
        results[*index] = fail(Error(*found[i].error));
      } else if (range < found[i].record_counts.size()) {
        results[*index] = found[i].record_counts[range];
      } else {
        results[*index] = RecordCount{.stable_offset = found[i].offset, .end_offset = found[i].offset};
        uncounted.push_back(*index);
      }
    }
  co_return client_result<>{};
}

// Returns -1 for a partition that has no such offset.
task<client_result<std::map<TopicPartition, int64_t>>> find_each_offset(Cluster& cluster,
                                                                        const std::vector<CountQuery>& queries,
                                                                        const std::vector<size_t>& indexes,
                                                                        int64_t sentinel, Isolation isolation) {
  std::vector<OffsetQuery> lookups;
  for (const size_t index : indexes)
    if (lookups.empty() || lookups.back().partition != queries[index].partition)
      lookups.push_back({queries[index].partition, sentinel});
  MOLDAU_CO_TRY(const auto found, co_await find_offsets(cluster, std::move(lookups), isolation));
  std::map<TopicPartition, int64_t> offsets;
  // Kafka before 3.5 takes an unknown sentinel for a timestamp, and responds with that of a record.
  for (const ListOffsetsResult& entry : found)
    offsets[entry.partition] = entry.error || entry.timestamp >= 0 ? -1 : entry.offset;
  co_return offsets;
}

// Finds the first records of counts that were estimated from offsets. In place of a remote record, reads the first
// local one.
task<client_result<>> add_first_records(Cluster& cluster, const std::vector<CountQuery>& queries,
                                        const std::vector<size_t>& indexes, CountResults& results) {
  MOLDAU_CO_TRY(auto local_starts, co_await find_each_offset(cluster, queries, indexes, earliest_local_offset,
                                                             Isolation::read_uncommitted));
  MOLDAU_CO_TRY(auto stable,
                co_await find_each_offset(cluster, queries, indexes, latest_offset, Isolation::read_committed));
  std::vector<CountQuery> reads;
  for (const size_t index : indexes) {
    RecordCount& count = *results[index];
    CountQuery& read = reads.emplace_back(queries[index]);
    if (stable[read.partition] >= 0) count.stable_offset = std::min(stable[read.partition], count.end_offset);
    count.first_offset = std::max(read.from_offset, count.start_offset);
    count.is_first_remote = count.first_offset < local_starts[read.partition];
    read.from_offset = std::max(count.first_offset, local_starts[read.partition]);
    if (read.to_offset < 0) read.to_offset = count.end_offset;
  }
  const FirstRecords firsts = co_await read_first_records(cluster, reads, 0);
  const int64_t now_ms = cluster.environment().wall_clock_ms();
  for (size_t i = 0; i < indexes.size(); ++i) {
    RecordCount& count = *results[indexes[i]];
    if (!firsts[i]) continue;
    const std::optional<FetchedRecord>& first = *firsts[i];
    if (!count.is_first_remote) {
      count.first_offset = first ? first->offset : std::max(count.stable_offset, count.first_offset);
      count.records = std::max<int64_t>(0, reads[i].to_offset - count.first_offset);
      count.blocked_records = std::clamp<int64_t>(reads[i].to_offset - count.stable_offset, 0, count.records);
      count.is_estimate = count.records > 0;
    }
    if (!first || first->timestamp_ms < 0) continue;
    count.first_timestamp = first->timestamp_ms;
    count.first_age_ms = std::max<int64_t>(0, now_ms - first->timestamp_ms);
  }
  co_return client_result<>{};
}

task<client_result<>> estimate_from_offsets(Cluster& cluster, const std::vector<CountQuery>& queries,
                                            std::vector<size_t> indexes, CountResults& results) {
  MOLDAU_CO_TRY(auto starts,
                co_await find_each_offset(cluster, queries, indexes, earliest_offset, Isolation::read_uncommitted));
  for (const size_t index : indexes) {
    const CountQuery& query = queries[index];
    RecordCount& count = *results[index];
    count.start_offset = starts[query.partition];
    const int64_t to = query.to_offset < 0 ? count.end_offset : std::min(query.to_offset, count.end_offset);
    count.records = std::max<int64_t>(0, to - std::max({query.from_offset, count.start_offset, int64_t{0}}));
    count.is_estimate = count.records > 0;
  }
  std::erase_if(indexes, [&](size_t index) { return !queries[index].finds_first || results[index]->records == 0; });
  co_return co_await add_first_records(cluster, queries, indexes, results);
}

// Reads for the queries in `pending`, which has one for each partition.
task<void> read_round(Cluster& cluster, const std::vector<CountQuery>& queries,
                      std::map<TopicPartition, size_t> pending, size_t field_max_bytes, int64_t deadline_us,
                      FirstRecords& results) {
  constexpr int max_fetches = 20;
  Fetcher fetcher(
      cluster,
      for_preview({.isolation = Isolation::read_committed, .partition_max_bytes = 64 << 10, .first_record_only = true},
                  field_max_bytes));
  for (const auto& [partition, index] : pending) fetcher.assign(partition, queries[index].from_offset);
  for (int fetches = 0;
       fetches < max_fetches && !fetcher.positions().empty() && runtime::Shard::current().now_us() < deadline_us;
       fetches += fetcher.has_buffered_records() ? 0 : 1) {
    auto fetched = co_await fetcher.poll(100);
    if (!fetched) co_return;
    for (FetchedPartition& entry : *fetched) {
      if (!fetcher.positions().contains(entry.partition)) continue;
      const size_t index = pending.at(entry.partition);
      const int64_t to = queries[index].to_offset < 0 ? INT64_MAX : queries[index].to_offset;
      if (!entry.records.empty() && entry.records.front().offset < to)
        results[index] = std::optional(std::move(entry.records.front()));
      else if (entry.error)
        results[index] = fail(std::move(*entry.error));
      else if (entry.next_offset >= std::min(to, entry.last_stable_offset))
        results[index] = std::optional<FetchedRecord>();
      else
        continue;
      fetcher.unassign(entry.partition);
    }
  }
}

}  // namespace

task<client_result<CountResults>> count_records(Cluster& cluster, std::vector<CountQuery> queries) {
  std::vector<size_t> indexes(queries.size());
  std::iota(indexes.begin(), indexes.end(), 0);
  std::ranges::sort(indexes, {}, [&](size_t index) -> const TopicPartition& { return queries[index].partition; });
  CountResults results(queries.size());
  std::vector<size_t> led;
  client_result<> leader;
  for (size_t i = 0; i < indexes.size(); ++i) {
    const TopicPartition& partition = queries[indexes[i]].partition;
    if (i == 0 || queries[indexes[i - 1]].partition != partition) leader = co_await check_leader(cluster, partition);
    if (leader)
      led.push_back(indexes[i]);
    else if (leader.error().kind == Error::Kind::cannot_connect)
      co_return fail(Error(leader.error()));
    else
      results[indexes[i]] = fail(Error(leader.error()));
  }
  std::vector<size_t> uncounted;
  for (size_t first = 0; first < led.size(); first += ranges_per_round) {
    const auto round = std::span(led).subspan(first, std::min(ranges_per_round, led.size() - first));
    MOLDAU_CO_CHECK(co_await count_at_leaders(cluster, queries, round, results, uncounted));
  }
  if (!uncounted.empty())
    MOLDAU_CO_CHECK(co_await estimate_from_offsets(cluster, queries, std::move(uncounted), results));
  co_return results;
}

task<FirstRecords> read_first_records(Cluster& cluster, std::vector<CountQuery> queries, size_t field_max_bytes,
                                      int64_t deadline_us) {
  FirstRecords results(queries.size(), fail(Error{.kind = Error::Kind::timed_out,
                                                  .message = "its first record could not be read in time"}));
  std::vector<size_t> pending(queries.size());
  std::iota(pending.begin(), pending.end(), 0);
  while (!pending.empty()) {  // more than once only for different offsets of one partition
    std::map<TopicPartition, size_t> round;
    std::vector<std::pair<size_t, size_t>> duplicates;
    std::erase_if(pending, [&](size_t index) {
      const auto [entry, is_new] = round.emplace(queries[index].partition, index);
      const CountQuery& chosen = queries[entry->second];
      if (chosen.from_offset != queries[index].from_offset || chosen.to_offset != queries[index].to_offset)
        return false;
      if (!is_new) duplicates.emplace_back(index, entry->second);
      return true;
    });
    co_await read_round(cluster, queries, std::move(round), field_max_bytes, deadline_us, results);
    for (const auto& [index, original] : duplicates) results[index] = results[original];
  }
  co_return results;
}

std::string RecordTotal::to_string() const { return (is_estimate ? "~" : "") + format_count(records); }

RecordTotal lag_of(const RecordCount& count, std::optional<int64_t> share_lag) {
  if (share_lag.value_or(-1) < 0 || *share_lag > count.records) return {count.records, count.is_estimate};
  return {*share_lag, false};
}

}  // namespace moldau::client
