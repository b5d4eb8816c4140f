// Collects a ClusterSnapshot from a running Moldau or Apache Kafka cluster, as a read-only client. State is collected
// in two passes a few seconds apart, to measure progress. Record sampling is bounded in bytes and time.
//
// Unresponsive brokers and unauthorized topics are recorded in ClusterSnapshot::not_examined, and everything else is
// still examined. The cluster client must belong to the calling shard.
#pragma once

#include "client/cluster.h"
#include "doctor/cluster_snapshot.h"

namespace moldau::doctor {

struct CollectorOptions {
  int64_t window_ms = 600'000;  // lookback window
  int64_t observation_ms = 3'000;
  int64_t sample_max_bytes = 16 << 20;  // limits both the bytes fetched and the memory for samples
  int64_t sample_max_ms = 10'000;
};

// Fails only if no broker responds.
client::task<client::client_result<ClusterSnapshot>> collect_snapshot(client::Cluster& cluster,
                                                                      CollectorOptions options);

}  // namespace moldau::doctor
