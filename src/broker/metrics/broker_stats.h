// A snapshot of broker state for one metrics scrape: logs, groups and transactions, as plain values.
//
// The snapshot is collected on the shards in steps of well under a millisecond, yielding in between. Converting the
// snapshot to metrics (broker_metrics.h) is far more expensive, but can run on any thread.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <ranges>
#include <string>
#include <vector>

#include "base/alarm_level.h"
#include "broker/broker.h"
#include "metadata/image.h"

namespace moldau::broker {

struct LogStats {
  // Pointers into BrokerStats::image.
  const metadata::Topic* topic = nullptr;
  const metadata::Partition* state = nullptr;
  uint64_t size_bytes = 0;
  uint64_t segments = 0;
  int64_t start_offset = 0;
  int64_t end_offset = 0;
  int64_t high_watermark = 0;
  int64_t unstable_records = 0;
  uint64_t received_bytes = 0;
  uint64_t received_records = 0;
  uint64_t sent_bytes = 0;
  // Set only if this broker leads the partition.
  bool is_leader = false;
  bool is_under_replicated = false;
  bool is_under_min_isr = false;
  bool is_at_min_isr = false;
};

// Totals over all replicas of this broker, including those that BrokerStats::logs omits.
struct ReplicaCounts {
  int64_t all = 0;
  int64_t leaders = 0;
  int64_t under_replicated = 0;
  int64_t under_min_isr = 0;
  int64_t sleeping = 0;
  uint64_t sleeping_bytes = 0;
};

struct GroupOffset {
  std::string group;
  std::string topic;
  int32_t partition = 0;
  int64_t offset = 0;
  struct Lag {
    int64_t records = 0;
    double seconds = 0;
  };
  std::optional<Lag> lag;  // null if unknown; collect_broker_stats() measures it only on this broker's replicas

  void set_lag(int64_t records, int64_t age_ms) {
    lag = {.records = records, .seconds = static_cast<double>(std::max<int64_t>(age_ms, 0)) / 1000};
  }
};

struct TransactionStats {
  std::map<transactions::TransactionState, int> by_state;
  int64_t oldest_start_ms = INT64_MAX;  // start time of the oldest ongoing transaction
};

struct DirectoryStats {
  std::string path;
  std::string last_shutdown;  // the type of the previous shutdown
  std::optional<runtime::DiskSpace> space;
};

inline constexpr size_t max_listed_partitions = 10'000;

struct BrokerStats {
  int32_t broker_id = -1;  // broker id
  metadata::MetadataImagePtr image;
  bool is_controller = false;
  bool is_active_controller = false;
  AlarmLevel memory_alarm = AlarmLevel::none;
  size_t missing_voters = 0;
  int64_t clock_ahead_ms = 0;
  int64_t wall_clock_ms = 0;
  ReplicaCounts replicas;
  // Without the sleeping ones, if the cluster has more than `max_listed_partitions`.
  std::vector<std::vector<LogStats>> logs;  // per shard; merging the lists would block shard 0 too long
  std::vector<GroupOffset> offsets;
  std::vector<std::pair<std::string, uint64_t>> members;  // member count by group
  size_t omitted_group_series = 0;                        // offsets and groups omitted to limit memory
  groups::GroupStats groups;
  TransactionStats transactions;
  std::vector<DirectoryStats> directories;
};

inline auto all_logs(const BrokerStats& stats) { return std::views::join(stats.logs); }

// Collects the snapshot from all shards. Must be called on shard 0.
[[nodiscard]] runtime::task<BrokerStats> collect_broker_stats(Broker& broker);

}  // namespace moldau::broker
