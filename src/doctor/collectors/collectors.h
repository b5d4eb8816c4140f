// The collectors that build a ClusterSnapshot. Each collector adds to the snapshot, and records anything that it skips
// in `not_examined`.
#pragma once

#include <functional>
#include <set>
#include <vector>

#include "client/admin/log_directories.h"
#include "client/fetcher.h"
#include "doctor/collect_snapshot.h"

namespace moldau::doctor {

using client::task;
using client::TopicPartition;

struct CollectorContext {
  client::Cluster& cluster;
  CollectorOptions options;
  ClusterSnapshot snapshot;
  bool has_all_topics = true;

  void record_skipped(const std::string& reason, const std::string& name) {
    snapshot.not_examined[reason].insert(name);
  }
  // Records a failed request to a broker. If the broker was unresponsive, it is not queried again.
  void record_failure(int32_t broker_id, const client::Error& error);
  [[nodiscard]] bool is_leader_unresponsive(const TopicPartition& partition) const {
    const auto& partitions = snapshot.topics.at(partition.topic).metadata.partitions;
    return snapshot.unresponsive_brokers.contains(partitions[static_cast<size_t>(partition.partition)].leader_id);
  }
};

// Collects the metadata of all topics. In a cluster with very many, it only takes those that are awake, unhealthy or
// internal, and the next two add what other parts of the snapshot refer to.
task<client::client_result<>> collect_topics(CollectorContext& context);
task<void> add_topics_of_groups(CollectorContext& context);
// Dead-letter topics, the targets of schedule topics, and the topics of flagged clients. These get no offsets.
task<void> add_named_topics(CollectorContext& context);
// A broker's log directories, with at least the partitions of the snapshot.
task<client::client_result<std::vector<client::LogDirectoryMetadata>>> describe_log_dirs(CollectorContext& context,
                                                                                         int32_t broker);

enum class OffsetKind : uint8_t { end, start, local_start, uploaded_end, first_in_window, last_stable };
// Collects offsets for every partition that has a leader. Call in OffsetKind declaration order. `local_start` and
// `uploaded_end` apply only to tiered topics, so they need collect_configs().
task<void> collect_offsets(CollectorContext& context, OffsetKind kind);
// Collects the configs of the topics that have none yet.
task<void> collect_configs(CollectorContext& context);
// Collects the size of each partition on its leader's disk, and the free space for tiered partitions.
task<void> collect_sizes(CollectorContext& context);
// Collects out-of-sync replicas on running brokers. recheck_lagging_replicas() later drops the replicas that have
// rejoined the ISR.
task<void> collect_lagging_replicas(CollectorContext& context);
task<void> recheck_lagging_replicas(CollectorContext& context);
// Collects producers that use acks=0, acks=1 or large batches. Only Moldau brokers track them.
task<void> collect_producers(CollectorContext& context);
// Collects the open transactions that block records, and those that no coordinator knows.
task<void> collect_transactions(CollectorContext& context);
// Collects the status of schedule topics. Call after collect_configs() and collect_producers().
task<void> collect_schedules(CollectorContext& context);
// Estimates the start of each lookback window that reaches into remote storage, where a lookup by timestamp would need
// a download. Call before collecting OffsetKind::first_in_window.
task<void> find_remote_windows(CollectorContext& context);
// Collects the recent upload attempts of tiered partitions, and what upload_backlog.h needs.
task<void> collect_uploads(CollectorContext& context);

// Collects members and committed offsets of all groups. A second call moves the earlier offsets to
// `first_pass_committed`.
task<void> collect_groups(CollectorContext& context);
// Collects the offset commits and rebalances within the lookback window from __consumer_offsets.
task<void> collect_group_history(CollectorContext& context);
// Collects dead letters and the dead-letter configs of share groups.
task<void> collect_dead_letters(CollectorContext& context);
// Collects the lag of each group, its trend, and the next unconsumed record.
task<void> collect_unread_records(CollectorContext& context);

// Samples the newest records of the busiest topics.
task<void> sample_records(CollectorContext& context);

inline constexpr size_t max_value_prefix_bytes = 200;  // longer values are truncated in the snapshot
// Returns the combined size of key and value.
[[nodiscard]] int64_t size_of(const client::FetchedRecord& record);
inline constexpr const char* unreadable_topic_reason = "not authorized to read its records (READ)";

struct LogPosition {
  TopicPartition partition;
  int64_t offset = 0;
};
// Samples the batches at these local offsets, in order, within the sampling limits. A partition may appear only once.
task<std::map<TopicPartition, BatchSample>> sample_batches(CollectorContext& context,
                                                           std::vector<LogPosition> positions);

// Reads partitions from `start_offsets` to their current end offsets, until the snapshot has grown by `max_bytes` or
// the sampling time limit is reached. The visitor receives truncated records (client::for_preview) and returns the
// bytes of memory that it retains for each record. read_records() returns the number of bytes read. It skips records
// that are only in remote storage.
using RecordVisitor = std::function<size_t(const TopicPartition&, client::FetchedRecord&)>;
task<int64_t> read_records(CollectorContext& context, std::map<TopicPartition, int64_t> start_offsets,
                           int64_t max_bytes, RecordVisitor visit);

}  // namespace moldau::doctor
