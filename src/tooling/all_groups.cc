#include "tooling/all_groups.h"

#include <algorithm>
#include <iterator>
#include <set>

#include "client/query_brokers.h"
#include "tooling/group_lag.h"

namespace moldau::tooling {

using client::client_result;
using client::GroupWithOffsets;
using client::task;

namespace {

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

}  // namespace

task<client_result<std::vector<GroupWithOffsets>>> describe_all_groups(client::Cluster& cluster) {
  return client::query_brokers(cluster, std::vector<std::string>{}, describe_groups_on_brokers);
}

task<client_result<std::vector<GroupLag>>> total_lags(client::Cluster& cluster,
                                                      const std::vector<GroupWithOffsets>& groups,
                                                      const std::vector<client::TopicMetadata>& topics) {
  cluster.cache_topics(topics);
  std::vector<client::CountQuery> queries;
  std::vector<std::pair<size_t, std::optional<int64_t>>> origins;  // the group, and its share lag
  const auto exists = [&topics](const client::TopicPartition& partition) {
    const auto topic = std::ranges::lower_bound(topics, partition.topic, {}, &client::TopicMetadata::name);
    return topic != topics.end() && topic->name == partition.topic &&
           static_cast<size_t>(partition.partition) < topic->partitions.size();
  };
  constexpr int64_t uncommitted = INT64_MAX;
  for (size_t i = 0; i < groups.size(); ++i) {
    std::set<client::TopicPartition> counted;
    const auto add = [&](const client::TopicPartition& partition, int64_t offset, std::optional<int64_t> share_lag) {
      if (offset < 0 || !exists(partition) || !counted.insert(partition).second) return;
      queries.push_back({partition, offset});
      origins.emplace_back(i, share_lag);
    };
    for (const client::CommittedOffset& committed : groups[i].offsets)
      add(committed.partition, committed.offset, committed.lag);
    for (const client::GroupMember& member : groups[i].description.members)
      for (const client::TopicPartition& partition : member.assignment) add(partition, uncommitted, std::nullopt);
  }
  MOLDAU_CO_TRY(const auto counts, co_await client::count_records(cluster, queries));
  std::vector<GroupLag> lags;
  for (const GroupWithOffsets& group : groups) lags.push_back({.is_known = !group.error});
  for (size_t i = 0; i < counts.size(); ++i) {
    GroupLag& lag = lags[origins[i].first];
    if (queries[i].from_offset == uncommitted) {
      lag.total.add(0, !counts[i] || counts[i]->end_offset > counts[i]->start_offset);
      continue;
    }
    lag.has_offsets = true;
    lag.is_known = lag.is_known && counts[i].has_value();
    if (!counts[i]) continue;
    const client::RecordTotal part = client::lag_of(*counts[i], origins[i].second);
    lag.total.add(part.records, part.is_estimate);
  }
  co_return lags;
}

}  // namespace moldau::tooling
