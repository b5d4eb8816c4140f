#include "tooling/group_lag.h"

#include <algorithm>
#include <map>

namespace moldau::tooling {

using client::client_result;
using client::task;

namespace {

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
  std::map<client::TopicPartition, std::optional<int64_t>> share_lags;
  const bool is_share_group = group.type == client::share_group_type;
  MOLDAU_CO_TRY(const auto committed, co_await client::offsets_of(cluster, group.id, group.type));
  for (const auto& offset : committed) {
    by_partition[offset.partition].committed_offset = offset.offset;
    share_lags[offset.partition] = offset.lag;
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
  std::vector<client::CountQuery> queries;
  for (auto& [partition, lag] : by_partition) {
    lag.partition = partition;
    queries.push_back({partition, lag.committed_offset < 0 ? INT64_MAX : lag.committed_offset, -1, true});
    lags.push_back(std::move(lag));
  }
  MOLDAU_CO_TRY(const auto counts, co_await client::count_records(cluster, std::move(queries)));
  for (size_t i = 0; i < lags.size(); ++i) {
    if (!counts[i]) {
      lags[i].error = counts[i].error();
      continue;
    }
    lags[i].unread = *counts[i];
    if (lags[i].committed_offset >= 0) lags[i].lag = client::lag_of(*counts[i], share_lags[lags[i].partition]);
  }
  if (is_share_group) co_await fetch_in_flight_records(cluster, group, lags);
  co_return lags;
}

}  // namespace moldau::tooling
