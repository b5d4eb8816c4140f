#include <algorithm>

#include "doctor/collectors/collectors.h"
#include "doctor/lag_trend.h"
#include "doctor/tier_settings.h"

namespace moldau::doctor {

namespace {

// Records are read, and trends measured, only for the positions that have waited longest.
constexpr size_t max_positions = 500;
// Reading a remote record makes the broker download megabytes, from a store that may be slow.
constexpr size_t max_remote_positions = 4;
constexpr int64_t max_remote_read_us = 2'000'000;

struct Backlog {
  TopicPartition partition;
  ConsumerPosition* position = nullptr;
};

// A member without a committed offset may have begun at the end of the log, but it is due to process what has arrived
// since. If its group commits nowhere, it may keep its offsets elsewhere.
task<void> assume_missing_positions(CollectorContext& context) {
  ClusterSnapshot& snapshot = context.snapshot;
  std::vector<client::OffsetQuery> queries;
  std::vector<GroupSnapshot*> groups;
  for (auto& [id, group] : snapshot.groups) {
    int64_t since_ms = snapshot.now_ms - snapshot.window_ms;
    if (!group.generations.empty()) since_ms = group.generations.back().time_ms + snapshot.lag_threshold_ms() / 10;
    if (group.is_share_group() || !snapshot.has_group_history || group.description.state != "Stable" ||
        snapshot.now_ms - since_ms < snapshot.lag_threshold_ms() / 5)
      continue;
    for (const client::GroupMember& member : group.description.members)
      for (const TopicPartition& partition : member.assignment) {
        const PartitionSnapshot* log = snapshot.find(partition);
        if (group.positions.contains(partition) || log == nullptr || log->recent_records() == 0 ||
            log->tiers.is_window_remote || context.is_leader_unresponsive(partition))
          continue;
        queries.push_back({partition, since_ms, true});
        groups.push_back(&group);
      }
  }
  const auto found = co_await client::find_offsets(context.cluster, queries);
  for (size_t i = 0; i < queries.size(); ++i) {
    const bool is_known = found && !(*found)[i].error;
    const int64_t offset = is_known ? (*found)[i].offset : -1;
    if (is_known && (offset < 0 || offset >= snapshot.find(queries[i].partition)->end)) continue;
    if (is_known && !groups[i]->positions.empty())
      groups[i]->positions[queries[i].partition] = {
          .committed = offset, .first_pass_committed = offset, .is_assumed = true};
    else
      context.record_skipped("its lag is unknown, because it has not committed offsets",
                             "group " + groups[i]->description.id);
  }
}

// Returns the positions that have unconsumed records, oldest first.
task<std::vector<Backlog>> count_backlogs(CollectorContext& context) {
  ClusterSnapshot& snapshot = context.snapshot;
  std::vector<client::CountQuery> queries;
  std::vector<ConsumerPosition*> positions;
  for (auto& [id, group] : snapshot.groups)
    for (auto& [partition, position] : group.positions) {
      const PartitionSnapshot* log = snapshot.find(partition);
      if (log == nullptr || position.committed < 0 || position.committed >= log->end ||
          context.is_leader_unresponsive(partition))
        continue;
      queries.push_back({partition, position.committed, log->end, true});
      positions.push_back(&position);
    }
  std::vector<Backlog> backlogs;
  const auto counts = co_await client::count_records(context.cluster, queries);
  if (!counts) context.record_skipped(counts.error().message, "the lag of groups");
  for (size_t i = 0; counts && i < queries.size(); ++i) {
    const auto& count = (*counts)[i];
    const std::string topic = "topic " + queries[i].partition.topic;
    if (!count) context.record_skipped("the lag of its groups: " + count.error().message, topic);
    if (!count) continue;
    ConsumerPosition& position = *positions[i];
    position.lag = client::lag_of(*count, position.share_lag);
    if (position.lag.records == 0) continue;
    const bool is_blocked = count->first_offset >= count->stable_offset && position.committed <= count->stable_offset;
    if (count->first_age_ms < 0 && !is_blocked && !count->is_first_remote)
      context.record_skipped("cannot tell how long its unconsumed records have waited", topic);
    position.next_record = {.offset = count->first_offset,
                            .timestamp_ms = count->first_timestamp < 0 ? snapshot.now_ms : count->first_timestamp,
                            .arrival_ms = snapshot.now_ms - std::max<int64_t>(count->first_age_ms, 0),
                            .is_remote = count->is_first_remote,
                            .is_blocked = is_blocked};
    backlogs.push_back({queries[i].partition, &position});
  }
  std::ranges::sort(backlogs, {}, [](const Backlog& backlog) { return backlog.position->next_record->arrival_ms; });
  co_return backlogs;
}

task<void> find_baselines(CollectorContext& context, const std::vector<Backlog>& backlogs) {
  std::vector<client::OffsetQuery> queries;
  std::vector<ConsumerPosition*> positions;
  for (const auto& [partition, position] : backlogs) {
    // A commit between the passes is not in the history.
    if (position->committed != position->first_pass_committed &&
        (position->commits.empty() || position->commits.back().offset != position->committed))
      position->commits.push_back(
          {context.snapshot.now_ms - context.snapshot.pass_interval_ms / 2, position->committed});
    const auto baseline = find_baseline_commit(*position);
    if (!baseline || queries.size() == max_positions || context.snapshot.find(partition)->tiers.is_window_remote)
      continue;
    position->baseline_commit = *baseline;
    queries.push_back({partition, position->commits[*baseline].time_ms, true});
    positions.push_back(position);
  }
  const auto found = co_await client::find_offsets(context.cluster, queries);
  for (size_t i = 0; found && i < queries.size(); ++i)
    if (const auto& entry = (*found)[i]; !entry.error)
      positions[i]->baseline_end = entry.offset >= 0 ? entry.offset : context.snapshot.find(entry.partition)->end;
}

task<void> read_contents(CollectorContext& context, const std::vector<Backlog>& backlogs, int64_t deadline_us) {
  std::vector<client::CountQuery> queries;
  for (const Backlog& backlog : backlogs) queries.push_back({backlog.partition, backlog.position->next_record->offset});
  const auto records =
      co_await client::read_first_records(context.cluster, std::move(queries), max_value_prefix_bytes, deadline_us);
  for (size_t i = 0; i < backlogs.size(); ++i) {
    if (!records[i] || !*records[i]) continue;
    const client::FetchedRecord& record = **records[i];
    UnreadRecord& unread = *backlogs[i].position->next_record;
    // The age of a remote record was that of a later one.
    if (std::exchange(unread.is_remote, false) && record.timestamp_ms >= 0)
      unread.arrival_ms -= std::max<int64_t>(0, unread.timestamp_ms - record.timestamp_ms);
    unread.offset = record.offset;
    if (record.timestamp_ms >= 0) unread.timestamp_ms = record.timestamp_ms;
    unread.content = {size_of(record), record.key, record.value.value_or(Bytes{})};
  }
}

// Keeps the few remote positions that retention.ms will reach first. Only for those does the exact age matter.
void keep_most_endangered(const ClusterSnapshot& snapshot, std::vector<Backlog>& backlogs) {
  std::erase_if(backlogs, [&snapshot](const Backlog& backlog) {
    return tier_settings(snapshot.topics.at(backlog.partition.topic).settings).retention_ms < 0;
  });
  std::ranges::sort(backlogs, std::greater<>{}, [&snapshot](const Backlog& backlog) {
    const PartitionSnapshot& log = *snapshot.find(backlog.partition);
    return static_cast<double>(backlog.position->lag.records) / static_cast<double>(log.end - log.start + 1);
  });
  if (backlogs.size() > max_remote_positions) backlogs.resize(max_remote_positions);
}

}  // namespace

task<void> collect_unread_records(CollectorContext& context) {
  co_await assume_missing_positions(context);
  const std::vector<Backlog> backlogs = co_await count_backlogs(context);
  co_await find_baselines(context, backlogs);
  std::vector<Backlog> stalled;
  std::vector<Backlog> remote;
  for (const Backlog& backlog : backlogs) {
    const ConsumerPosition& position = *backlog.position;
    if (position.next_record->is_remote)
      remote.push_back(backlog);
    else if (position.committed == position.first_pass_committed && !position.next_record->is_blocked &&
             stalled.size() < max_positions)
      stalled.push_back(backlog);
  }
  co_await read_contents(context, stalled, INT64_MAX);
  keep_most_endangered(context.snapshot, remote);
  co_await read_contents(context, remote, runtime::Shard::current().now_us() + max_remote_read_us);
}

}  // namespace moldau::doctor
