#include "tooling/group_lag.h"

#include <algorithm>
#include <map>

#include "client/fetcher.h"
#include "doctor/tier_settings.h"

namespace moldau::tooling {

using client::client_result;
using client::task;

namespace {

constexpr int max_fetch_attempts = 20;

// Returns the local start offset of each lagging partition, or -1 if unknown.
task<client_result<std::map<client::TopicPartition, int64_t>>> find_local_starts(
    client::Cluster& cluster, const std::vector<PartitionLag>& lags) {
  std::vector<client::OffsetQuery> queries;
  for (const PartitionLag& lag : lags)
    if (lag.lag_records() > 0 && !lag.error) queries.push_back({lag.partition, doctor::earliest_local_offset});
  MOLDAU_CO_TRY(const auto found, co_await client::find_offsets(cluster, std::move(queries)));
  std::map<client::TopicPartition, int64_t> local_starts;
  // Kafka before 3.5 takes the sentinel for a timestamp, and responds with that of a record.
  for (const client::ListOffsetsResult& entry : found)
    local_starts[entry.partition] = entry.error || entry.timestamp >= 0 ? -1 : entry.offset;
  co_return local_starts;
}

// Sets age_ms of each partition from the timestamp of the record at the committed offset.
task<client_result<>> fetch_time_lags(client::Cluster& cluster, std::vector<PartitionLag>& lags) {
  // A 1-byte limit fetches just one batch: the broker returns the first batch even if it exceeds the limit (KIP-74).
  client::Fetcher fetcher(cluster, client::for_preview({.partition_max_bytes = 1, .first_record_only = true}, 0));
  MOLDAU_CO_TRY(auto local_starts, co_await find_local_starts(cluster, lags));
  std::map<client::TopicPartition, PartitionLag*> pending;
  for (PartitionLag& lag : lags) {
    if (lag.lag_records() == 0) lag.age_ms = 0;
    if (lag.lag_records() <= 0) continue;
    const int64_t offset = std::max(lag.committed_offset, lag.log_start_offset);
    const int64_t local_start = local_starts[lag.partition];
    // Retention may have advanced both start offsets since the first lookup; then the age is a lower bound, too.
    lag.is_remote = offset < local_start;
    if (lag.is_remote && local_start >= lag.end_offset) continue;
    pending[lag.partition] = &lag;
    fetcher.assign(lag.partition, std::max(offset, local_start));
  }
  const int64_t now_ms = cluster.environment().wall_clock_ms();
  for (int round = 0; round < max_fetch_attempts && !pending.empty(); round += fetcher.has_buffered_records() ? 0 : 1) {
    MOLDAU_CO_TRY(const auto fetched, co_await fetcher.poll(500));
    for (const auto& entry : fetched) {
      const auto it = pending.find(entry.partition);
      if (it == pending.end()) continue;
      const bool is_at_end = entry.next_offset >= it->second->end_offset;
      if (entry.records.empty() && !entry.error && !is_at_end) continue;  // no data records fetched yet
      if (!entry.records.empty() && entry.records.front().timestamp_ms >= 0)
        it->second->age_ms = std::max<int64_t>(0, now_ms - entry.records.front().timestamp_ms);
      else if (entry.records.empty() && !entry.error && !it->second->is_remote)
        it->second->age_ms = 0;
      fetcher.unassign(entry.partition);
      pending.erase(it);
    }
  }
  co_return client_result<>{};
}

task<void> fetch_in_flight_records(client::Cluster& cluster, const client::GroupDescription& group,
                                   std::vector<PartitionLag>& lags) {
  std::vector<client::TopicPartition> partitions;
  for (const PartitionLag& lag : lags)
    if (!lag.error) partitions.push_back(lag.partition);
  auto found = co_await client::records_in_flight(cluster, group.id, std::move(partitions));
  for (PartitionLag& lag : lags) {
    const auto it = found.find(lag.partition);
    if (it == found.end()) continue;
    // The partition leader learns of an offset reset only when a member next fetches. Until then, it reports stale
    // in-flight records, which are ignored here.
    const auto& ranges = it->second.ranges;
    const bool is_stale =
        group.members.empty() && !ranges.empty() && ranges.front().first_offset != lag.committed_offset;
    lag.in_flight = is_stale ? client::InFlightRecords{} : std::move(it->second);
  }
}

}  // namespace

task<client_result<std::vector<PartitionLag>>> group_lag(client::Cluster& cluster, client::GroupDescription group) {
  std::map<client::TopicPartition, PartitionLag> by_partition;
  const bool is_share_group = group.type == client::share_group_type;
  MOLDAU_CO_TRY(const auto committed, co_await client::offsets_of(cluster, group.id, group.type));
  for (const auto& offset : committed) {
    by_partition[offset.partition].committed_offset = offset.offset;
    by_partition[offset.partition].share_lag = offset.lag;
  }
  for (const auto& member : group.members) {
    if (is_share_group) {  // in a share group, partitions have no single owner
      for (const auto& partition : member.assignment) by_partition[partition];
      continue;
    }
    for (const auto& partition : member.assignment) by_partition[partition].member_id = member.id;
    for (const auto& partition : member.target_assignment) by_partition[partition].target_member_id = member.id;
  }
  std::vector<PartitionLag> lags;
  std::vector<client::OffsetQuery> queries;
  for (auto& [partition, lag] : by_partition) {
    lag.partition = partition;
    // Waiting for the leader of an offline partition would hold up all others.
    const auto topic = co_await cluster.topic(partition.topic, false, false);
    const auto index = static_cast<size_t>(partition.partition);
    if (topic && index < (*topic)->partitions.size() && (*topic)->partitions[index].leader_id < 0)
      lag.error = client::server_error(protocol::ErrorCode::leader_not_available, name_of(partition));
    else
      queries.insert(queries.end(), {{partition, client::earliest_offset}, {partition, client::latest_offset}});
    lags.push_back(std::move(lag));
  }
  MOLDAU_CO_TRY(const auto found, co_await client::find_offsets(cluster, queries));
  for (size_t next = 0; PartitionLag & lag : lags) {
    if (lag.error) continue;
    const auto& start = found[next++];
    const auto& end = found[next++];
    if (!start.error) lag.log_start_offset = start.offset;
    if (end.error)
      lag.error = end.error;
    else
      lag.end_offset = end.offset;
  }
  if (is_share_group) co_await fetch_in_flight_records(cluster, group, lags);
  MOLDAU_CO_CHECK(co_await fetch_time_lags(cluster, lags));
  co_return lags;
}

}  // namespace moldau::tooling
