#include "tooling/all_groups.h"

#include <algorithm>
#include <iterator>
#include <map>

#include "client/query_brokers.h"
#include "tooling/group_lag.h"

namespace moldau::tooling {

using client::client_result;
using client::GroupWithOffsets;
using client::task;

namespace {

struct LogBounds {
  int64_t start = -1;
  int64_t end = -1;
};
using LogBoundsMap = std::map<client::TopicPartition, LogBounds>;

task<client_result<std::vector<GroupWithOffsets>>> describe_groups_on_brokers(
    client::Cluster& cluster, const protocol::MetadataResponse& metadata) {
  std::vector<GroupWithOffsets> groups;
  for (const auto& broker : metadata.brokers) {
    MOLDAU_CO_TRY(auto found, co_await client::groups_coordinated_by(cluster, broker.node_id));
    std::ranges::move(found, std::back_inserter(groups));
  }
  std::ranges::sort(groups, {},
                    [](const GroupWithOffsets& group) -> const std::string& { return group.description.id; });
  co_return groups;
}

// Looks up each partition once, however many groups consume it. Deleted partitions are omitted.
task<client_result<LogBoundsMap>> find_log_bounds(client::Cluster& cluster,
                                                  const std::vector<GroupWithOffsets>& groups) {
  MOLDAU_CO_TRY(const auto topics, co_await cluster.all_topics());
  cluster.cache_topics(topics);
  LogBoundsMap bounds;
  std::vector<client::OffsetQuery> queries;
  for (const GroupWithOffsets& group : groups) {
    for (const client::CommittedOffset& committed : group.offsets) {
      const auto& [name, index] = committed.partition;
      if (bounds.contains(committed.partition)) continue;
      const auto topic = std::ranges::lower_bound(topics, name, {}, &client::TopicMetadata::name);
      if (topic == topics.end() || topic->name != name || static_cast<size_t>(index) >= topic->partitions.size())
        continue;
      bounds[committed.partition];
      // A query for a partition without a leader would wait for the whole timeout.
      if (topic->partitions[static_cast<size_t>(index)].leader_id < 0) continue;
      queries.push_back({committed.partition, client::earliest_offset});
      queries.push_back({committed.partition, client::latest_offset});
    }
  }
  MOLDAU_CO_TRY(const auto found, co_await client::find_offsets(cluster, std::move(queries)));
  for (size_t i = 0; i < found.size(); i += 2)
    if (!found[i].error && !found[i + 1].error) bounds[found[i].partition] = {found[i].offset, found[i + 1].offset};
  co_return bounds;
}

std::optional<int64_t> total_lag_of(const GroupWithOffsets& group, const LogBoundsMap& bounds) {
  std::optional<int64_t> total;
  if (group.error) return total;
  for (const client::CommittedOffset& committed : group.offsets) {
    const auto log = bounds.find(committed.partition);
    if (log == bounds.end()) continue;
    const int64_t lag = PartitionLag{.committed_offset = committed.offset,
                                     .share_lag = committed.lag,
                                     .log_start_offset = log->second.start,
                                     .end_offset = log->second.end}
                            .lag_records();
    if (lag < 0) return std::nullopt;
    total = total.value_or(0) + lag;
  }
  return total;
}

}  // namespace

task<client_result<std::vector<GroupWithOffsets>>> describe_all_groups(client::Cluster& cluster) {
  return client::query_brokers(cluster, std::vector<std::string>{}, describe_groups_on_brokers);
}

task<client_result<std::vector<std::optional<int64_t>>>> total_lags(client::Cluster& cluster,
                                                                    const std::vector<GroupWithOffsets>& groups) {
  MOLDAU_CO_TRY(const LogBoundsMap bounds, co_await find_log_bounds(cluster, groups));
  std::vector<std::optional<int64_t>> lags;
  for (const GroupWithOffsets& group : groups) lags.push_back(total_lag_of(group, bounds));
  co_return lags;
}

}  // namespace moldau::tooling
