// Moves random partitions between the node's two log directories.
#include "client/admin/log_directories.h"
#include "recorded_calls.h"

namespace moldau::sim {

using client::Cluster;
using runtime::task;
using runtime::simulated::Random;

task<void> move_partitions(runtime::Environment& environment, Workload& workload, int64_t interval_ms, uint64_t seed) {
  Random random(seed);
  while (!workload.topic_exists) co_await runtime::sleep_ms(50);
  while (!workload.stopping) {
    Cluster cluster(environment, cluster_options(workload));
    bool is_connected = true;
    while (!workload.stopping && is_connected) {
      co_await runtime::sleep_ms(random.between(interval_ms / 4, interval_ms * 7 / 4));
      const bool is_offsets_topic = random.chance(0.2);
      const auto partition = static_cast<int>(
          random.below(static_cast<uint64_t>(is_offsets_topic ? offsets_partitions : workload.partitions)));
      const std::string topic = is_offsets_topic ? "__consumer_offsets" : topic_name;
      const auto moved = co_await client::move_replica(cluster, topic, partition,
                                                       log_directories[random.below(std::size(log_directories))]);
      if (moved)
        ++workload.moves;
      else
        check_client_error(workload, "the log directory mover", moved.error());
      is_connected = moved || moved.error().code != protocol::ErrorCode::none;
    }
    co_await cluster.close();
    co_await runtime::sleep_ms(100);
  }
}

}  // namespace moldau::sim
