#include <algorithm>
#include <utility>

#include "base/human_readable.h"
#include "doctor/collectors/collectors.h"
#include "doctor/tier_settings.h"

namespace moldau::doctor {

namespace {

constexpr size_t max_positions = 500;
constexpr int max_fetch_rounds = 20;
// Reading a remote record makes the broker download megabytes, from a store that may be slow.
constexpr size_t max_remote_positions = 4;
constexpr int64_t max_remote_read_us = 2'000'000;

// A consumer position, which several groups often share.
struct PartitionOffset {
  TopicPartition partition;
  int64_t offset = 0;
  friend auto operator<=>(const PartitionOffset&, const PartitionOffset&) = default;
};
struct Backlog {
  PartitionOffset location;
  int64_t records = 0;
  std::vector<ConsumerPosition*> positions;
};

// Returns the positions at which a group may be stalled or lagging, largest lag first.
std::vector<Backlog> find_backlogs(CollectorContext& context) {
  ClusterSnapshot& snapshot = context.snapshot;
  std::map<PartitionOffset, Backlog> found;
  for (auto& [id, group] : snapshot.groups)
    for (auto& [partition, position] : group.positions) {
      const PartitionSnapshot* offsets = snapshot.find(partition);
      if (offsets == nullptr || offsets->end < 0 || context.is_leader_unresponsive(partition)) continue;
      const PartitionOffset location{partition, std::max(position.committed, offsets->start)};
      const bool is_stalled = position.committed == position.first_pass_committed;
      if (location.offset >= offsets->end || (!is_stalled && position.committed >= offsets->window_start_offset))
        continue;
      Backlog& backlog = found[location];
      backlog.location = location;
      backlog.records = offsets->end - location.offset;
      backlog.positions.push_back(&position);
    }
  std::vector<Backlog> backlogs;
  for (auto& [location, backlog] : found) backlogs.push_back(std::move(backlog));
  std::ranges::sort(backlogs, std::greater<>{}, &Backlog::records);
  if (backlogs.size() > max_positions) {
    context.record_skipped("too many lagging groups; only those with the largest lag were examined",
                           pluralize(backlogs.size() - max_positions, "position"));
    backlogs.resize(max_positions);
  }
  return backlogs;
}

UnreadRecord to_unread_record(const client::FetchedRecord& record) {
  return {.offset = record.offset,
          .timestamp_ms = record.timestamp_ms,
          .size_bytes = size_of(record),
          .key = record.key,
          .value_prefix = record.value.value_or(Bytes{})};
}

// Fetches the first record at or after each position, with at most one position per partition.
task<void> read_first_records(CollectorContext& context, std::map<TopicPartition, Backlog> by_partition,
                              int64_t deadline_us) {
  client::Fetcher fetcher(context.cluster, client::for_preview({.isolation = client::Isolation::read_committed,
                                                                .partition_max_bytes = 64 << 10,
                                                                .first_record_only = true},
                                                               max_value_prefix_bytes));
  for (const auto& [partition, backlog] : by_partition) fetcher.assign(partition, backlog.location.offset);
  for (int round = 0; round < max_fetch_rounds && !fetcher.positions().empty();
       round += fetcher.has_buffered_records() ? 0 : 1) {
    if (runtime::Shard::current().now_us() >= deadline_us) co_return;
    const auto fetched = co_await fetcher.poll(100);
    if (!fetched) co_return;
    for (const client::FetchedPartition& entry : *fetched) {
      if (!entry.records.empty())
        for (ConsumerPosition* position : by_partition[entry.partition].positions)
          position->next_record = to_unread_record(entry.records.front());
      const int64_t end = std::min(entry.last_stable_offset, context.snapshot.find(entry.partition)->end);
      if (!entry.records.empty() || entry.error || entry.next_offset >= end) fetcher.unassign(entry.partition);
    }
  }
}

task<void> read_backlogs(CollectorContext& context, std::vector<Backlog> pending, int64_t deadline_us) {
  while (!pending.empty()) {  // runs more than once only if groups are at different offsets of one partition
    std::map<TopicPartition, Backlog> by_partition;
    std::erase_if(pending,
                  [&](const Backlog& entry) { return by_partition.emplace(entry.location.partition, entry).second; });
    co_await read_first_records(context, std::move(by_partition), deadline_us);
  }
}

// A remote record is older than the first local one or, if there is none, than the local retention.
task<void> estimate_remote_records(CollectorContext& context, const std::vector<Backlog>& backlogs) {
  const ClusterSnapshot& snapshot = context.snapshot;
  std::set<TopicPartition> partitions;
  for (const Backlog& backlog : backlogs) partitions.insert(backlog.location.partition);
  std::vector<LogPosition> local_starts;
  for (const TopicPartition& partition : partitions)
    if (const PartitionSnapshot& log = *snapshot.find(partition); log.tiers.local_start < log.end)
      local_starts.push_back({partition, log.tiers.local_start});
  auto oldest_local = co_await sample_batches(context, std::move(local_starts));
  for (const Backlog& backlog : backlogs) {
    const auto& [partition, offset] = backlog.location;
    const PartitionSnapshot& log = *snapshot.find(partition);
    int64_t timestamp_ms = oldest_local[partition].timestamp_ms;
    if (log.tiers.local_start >= log.end)
      timestamp_ms =
          snapshot.now_ms -
          std::max<int64_t>(0, tier_settings(snapshot.topics.at(partition.topic).settings).local_retention_ms);
    for (ConsumerPosition* position : backlog.positions)
      position->next_record = UnreadRecord{
          .offset = offset, .timestamp_ms = timestamp_ms < 0 ? snapshot.now_ms : timestamp_ms, .is_estimate = true};
  }
}

// Keeps the few remote positions that retention.ms will reach first. Only for those does the exact age matter.
void keep_most_endangered(const ClusterSnapshot& snapshot, std::vector<Backlog>& backlogs) {
  std::erase_if(backlogs, [&snapshot](const Backlog& backlog) {
    return tier_settings(snapshot.topics.at(backlog.location.partition.topic).settings).retention_ms < 0;
  });
  std::ranges::sort(backlogs, std::greater<>{}, [&snapshot](const Backlog& backlog) {
    const PartitionSnapshot& log = *snapshot.find(backlog.location.partition);
    return static_cast<double>(backlog.records) / static_cast<double>(log.end - log.start);
  });
  if (backlogs.size() > max_remote_positions) backlogs.resize(max_remote_positions);
}

}  // namespace

task<void> collect_unread_records(CollectorContext& context) {
  std::vector<Backlog> local;
  std::vector<Backlog> remote;
  for (Backlog& backlog : find_backlogs(context)) {
    const bool is_remote = context.snapshot.find(backlog.location.partition)->is_remote(backlog.location.offset);
    (is_remote ? remote : local).push_back(std::move(backlog));
  }
  co_await read_backlogs(context, std::move(local), INT64_MAX);
  co_await estimate_remote_records(context, remote);
  keep_most_endangered(context.snapshot, remote);
  co_await read_backlogs(context, std::move(remote), runtime::Shard::current().now_us() + max_remote_read_us);
}

}  // namespace moldau::doctor
