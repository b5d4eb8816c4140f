#include "server/peer_counts.h"

#include <map>
#include <span>

#include "metadata/config/schedule_rules.h"
#include "protocol/messages/list_offsets_request.h"
#include "protocol/messages/list_offsets_response.h"
#include "runtime/slices.h"

namespace moldau::server {

using broker::GroupOffset;
using runtime::task;

static constexpr int64_t lag_timeout_ms = 1000;
static constexpr size_t lags_per_request = 1000;

task<std::vector<replicas::RecordCount>> count_at_peer(replicas::PeerConnections& peers, int32_t leader,
                                                       std::vector<PeerCount> queries) {
  // Moldau responds in request order, even to a partition that appears twice.
  protocol::ListOffsetsRequest request{.replica_id = -1};
  for (PeerCount& query : queries)
    request.topics.push_back({.name = std::move(query.topic),
                              .partitions = {{.partition_index = query.partition,
                                              .timestamp = storage::latest_timestamp,
                                              .counted_ranges = {query.range}}}});
  const auto response = co_await peers.send<protocol::ListOffsetsResponse>(leader, std::move(request));
  std::vector<replicas::RecordCount> counts;
  if (!response) co_return counts;
  counts.resize(queries.size());
  if (response->topics.size() != queries.size()) co_return counts;
  for (size_t i = 0; i < counts.size(); ++i)
    for (const auto& partition : response->topics[i].partitions)
      if (!partition.record_counts.empty()) counts[i] = partition.record_counts.front();
  co_return counts;
}

replicas::Peers peers_for_metrics(const replicas::Replicas& replicas) {
  replicas::Peers peers = replicas::Peers::of(replicas, lag_timeout_ms);
  peers.options.connect_timeout_ms = lag_timeout_ms;
  return peers;
}

static task<void> add_lag_from_leader(replicas::PeerConnections& peers, int32_t leader,
                                      std::vector<GroupOffset*> offsets) {
  const int64_t deadline_ms = runtime::Shard::current().now_ms() + 2 * lag_timeout_ms;
  for (std::span rest(offsets); !rest.empty() && runtime::Shard::current().now_ms() < deadline_ms;) {
    const std::span batch = rest.first(std::min(rest.size(), lags_per_request));
    rest = rest.subspan(batch.size());
    std::vector<PeerCount> queries;
    for (const GroupOffset* offset : batch)
      queries.push_back({offset->topic, offset->partition, {.from_offset = offset->offset, .finds_first = true}});
    const std::vector<replicas::RecordCount> counts = co_await count_at_peer(peers, leader, std::move(queries));
    if (counts.empty()) co_return;
    for (size_t i = 0; i < batch.size(); ++i)
      if (counts[i].records >= 0) batch[i]->set_lag(counts[i].records, counts[i].first_age_ms);
  }
}

task<void> add_lag_from_leaders(replicas::PeerConnections& peers, broker::BrokerStats& stats) {
  std::map<int32_t, std::vector<GroupOffset*>> by_leader;
  runtime::Slices slices(lags_per_request);
  for (GroupOffset& offset : stats.offsets) {
    co_await slices.next();
    const metadata::Topic* topic = offset.lag ? nullptr : stats.image->find_topic(offset.topic);
    if (const metadata::Partition* state = topic == nullptr ? nullptr : topic->find(offset.partition))
      by_leader[state->leader].push_back(&offset);
  }
  runtime::Scope requests;
  for (auto& [id, offsets] : by_leader)
    if (const metadata::Broker* leader = stats.image->find_broker(id);
        leader != nullptr && id != stats.broker_id && metadata::supports_schedules(*leader))  // Kafka does not count
      requests.spawn(add_lag_from_leader(peers, id, std::move(offsets)));
  co_await requests.join();
}

}  // namespace moldau::server
