// Consumers that read every partition and commit offsets to a group without joining it.
#include "recorded_calls.h"

namespace moldau::sim {

using client::Cluster;
using runtime::task;
using runtime::simulated::Random;

task<void> consume(runtime::Environment& environment, Workload& workload, std::string group, uint64_t seed) {
  Random random(seed);
  while (!workload.topic_exists) co_await runtime::sleep_ms(50);
  Reader reader{.group = group, .process = workload.next_process++, .positions = {}};
  while (!workload.stopping) {
    Cluster cluster(environment, cluster_options(workload));
    if (reader.positions.empty())  // start at the committed offsets
      for (const auto committed_offsets = co_await fetch_committed(cluster, workload, group);
           const auto& [partition, offset] : committed_offsets)
        reader.positions[partition] = std::max<int64_t>(offset, 0);
    client::Fetcher fetcher = make_fetcher(cluster, workload, reader);
    while (!workload.stopping && !reader.positions.empty()) {
      if (!co_await poll(fetcher, workload, reader)) break;
      if (random.chance(workload.draining ? 0.5 : 0.1) && !co_await commit(cluster, workload, reader)) break;
      if (random.chance(0.05) && (co_await fetch_committed(cluster, workload, group)).empty()) break;
      // Skip timestamp lookups in runs with transactions: a lookup may return an aborted record, which the checker
      // never sees.
      if (!workload.history.has_transactions && random.chance(0.1))
        co_await look_up_timestamp(cluster, workload, random);
    }
    co_await cluster.close();
    co_await runtime::sleep_ms(100);
  }
}

}  // namespace moldau::sim
