// The clients that work on the old records of a tiered topic: one reads them again and again, and one deletes them.
#include "protocol/messages/delete_records_request.h"
#include "protocol/messages/delete_records_response.h"
#include "recorded_calls.h"

namespace moldau::sim {

using client::Cluster;
using runtime::task;
using runtime::simulated::Random;

// A random offset that consumers have been able to read, and its partition.
static std::pair<int, int64_t> pick_stable_offset(const Workload& workload, Random& random) {
  const std::vector<Watermarks>& seen = workload.history.watermarks;
  if (seen.empty()) return {0, 0};
  const Watermarks& picked = seen[random.below(seen.size())];
  return {std::stoi(picked.partition.substr(picked.partition.rfind('-') + 1)),
          random.between(0, std::max<int64_t>(picked.last_stable_offset, 0))};
}

static task<void> replay_once(Cluster& cluster, Workload& workload, Random& random) {
  Reader reader{.group = "", .process = workload.next_process++, .positions = {}};
  for (int64_t count = random.between(1, 3); count > 0; --count) {
    const auto [partition, offset] = pick_stable_offset(workload, random);
    reader.positions[partition] = random.chance(0.3) ? 0 : offset;
  }
  const client::FetchOptions options{.isolation = workload.isolation,
                                     .partition_max_bytes = random.chance(0.5) ? 1 << 20 : 2000};
  std::optional<client::Fetcher> fetcher;
  for (int64_t polls = random.between(1, 12); polls > 0 && !workload.stopping; --polls) {
    if (!fetcher) fetcher.emplace(cluster, options);
    for (const auto& [partition, next] : reader.positions) fetcher->assign(topic_partition(partition), next);
    if (!co_await poll(*fetcher, workload, reader)) fetcher.reset();
  }
  if (!workload.history.has_transactions) co_await look_up_timestamp(cluster, workload, random);
}

task<void> replay(runtime::Environment& environment, Workload& workload, uint64_t seed) {
  Random random(seed);
  while (!workload.draining) {
    Cluster cluster(environment, cluster_options(workload));
    co_await replay_once(cluster, workload, random);
    co_await cluster.close();
    co_await runtime::sleep_ms(random.between(50, 500));
  }
}

static task<void> delete_some_records(Cluster& cluster, Workload& workload, Random& random) {
  const auto [partition, offset] = pick_stable_offset(workload, random);
  const auto topic = co_await cluster.topic(topic_name);
  if (!topic) co_return;
  const auto leader = co_await cluster.broker((*topic)->partitions.at(static_cast<size_t>(partition)).leader_id);
  if (!leader) co_return;
  int64_t& deleted_before = workload.history.deleted_before[partition_name(partition)];
  deleted_before = std::max(deleted_before, offset);
  protocol::DeleteRecordsRequest request;
  request.timeout_ms = 1000;
  request.topics.push_back({.name = topic_name, .partitions = {{.partition_index = partition, .offset = offset}}});
  (void)co_await (*leader)->call<protocol::DeleteRecordsResponse>(std::move(request));
}

task<void> delete_records(runtime::Environment& environment, Workload& workload, uint64_t seed) {
  Random random(seed);
  const int64_t interval_ms = workload.tiering->delete_records_interval_us / 1000;
  while (!workload.producers_stopping) {
    co_await runtime::sleep_ms(random.between(interval_ms / 4, interval_ms * 7 / 4));
    Cluster cluster(environment, cluster_options(workload));
    co_await delete_some_records(cluster, workload, random);
    co_await cluster.close();
  }
}

}  // namespace moldau::sim
