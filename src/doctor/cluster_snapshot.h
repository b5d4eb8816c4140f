// A snapshot of the state of a cluster and its clients, built by collect_snapshot(). It is the only input to the
// doctor's detectors. Some values are read twice, in two collection passes a few seconds apart, to measure progress.
// History is limited to a lookback window of `window_ms`.
//
// In numeric fields, -1 means unknown, because a broker did not respond or the caller is not authorized.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/alarm_level.h"
#include "base/bytes.h"
#include "client/admin/backup.h"
#include "client/admin/configs.h"
#include "client/admin/mirrors.h"
#include "client/admin/nodes.h"
#include "client/admin/schedules.h"
#include "client/admin/transactions.h"
#include "client/cluster.h"
#include "client/dead_letter.h"
#include "client/groups/groups.h"
#include "client/record_counts.h"
#include "doctor/balance_snapshot.h"
#include "protocol/messages/describe_producers_response.h"

namespace moldau::doctor {

// A producer that uses acks=0 or acks=1, or sends large batches.
using FlaggedProducer = protocol::DescribeProducersResponse::NotableWriter;

// A client that met a known defect of a client library.
using FlaggedClient = protocol::DescribeProducersResponse::NotableClient;

struct SampledRecord {
  int64_t offset = -1;
  int64_t timestamp_ms = -1;
  std::optional<Bytes> key;
  int64_t size_bytes = 0;      // uncompressed size of the key and value
  bool is_idempotent = false;  // written by an idempotent producer
};

// What the headers of a few consecutive batches reveal.
struct BatchSample {
  int64_t timestamp_ms = -1;      // of the first batch
  int64_t bytes_per_record = -1;  // as stored
};

struct UploadAttempt {
  int64_t time_ms = -1;
  int64_t base_offset = -1;
};

// Where the records of a tiered partition are (KIP-405). All fields keep their defaults for other partitions.
struct TierSnapshot {
  int64_t local_start = -1;
  int64_t uploaded_end = -1;  // records from here on are only local; at least `local_start`
  bool has_uploads = false;
  protocol::ErrorCode error = protocol::ErrorCode::none;  // why `uploaded_end` is unknown
  bool is_window_remote = false;  // the lookback window may start in remote storage, so its start is an estimate
  BatchSample first_unuploaded;
  int64_t marker_timestamp_ms = -1;     // of the batch at find_upload_marker()
  std::vector<UploadAttempt> attempts;  // within the lookback window, oldest first
};

struct PartitionSnapshot {
  int64_t start = -1;  // the log start offset
  int64_t end = -1;    // the high watermark
  int64_t last_stable = -1;
  int64_t window_start_offset = -1;   // first to arrive in the lookback window; `end` if the window has no records
  int64_t bytes = -1;                 // log size on the leader's disk
  std::vector<SampledRecord> sample;  // the newest records in the lookback window
  TierSnapshot tiers;

  // Whether reading this offset would need a download.
  [[nodiscard]] bool is_remote(int64_t offset) const {
    return start >= 0 && offset >= start && offset < tiers.local_start;
  }
  [[nodiscard]] int64_t recent_records() const {
    return window_start_offset < 0 || end < 0 ? 0 : end - window_start_offset;
  }
  [[nodiscard]] int64_t bytes_per_record(int64_t fallback) const {
    const int64_t first = std::max(start, tiers.local_start);
    return bytes > 0 && first >= 0 && end > first ? bytes / (end - first) + 1 : fallback;
  }
};

struct TopicSnapshot {
  client::TopicMetadata metadata;
  client::ConfigEntries settings;                  // empty if the configs could not be described
  std::vector<PartitionSnapshot> partitions;       // indexed by partition number
  std::vector<FlaggedProducer> flagged_producers;  // seen since the leader brokers started; may contain duplicates
  bool are_producers_known = false;                // every leader reported its flagged producers; Apache Kafka does not

  std::map<int32_t, client::ScheduleStatus> schedules;  // by partition, for schedule topics whose leader responded
  // Number of sampled records with each header; see delivery_headers_of().
  std::map<std::string, size_t> delivery_headers;
};

struct Commit {
  int64_t time_ms = -1;
  int64_t offset = -1;
};

// A group's first unconsumed record, ignoring open and aborted transactions.
struct UnreadRecord {
  int64_t offset = -1;
  int64_t timestamp_ms = -1;  // what retention goes by
  int64_t arrival_ms = -1;    // on Apache Kafka, the timestamp
  bool is_remote = false;     // it was not read, and may be older
  bool is_blocked = false;    // by an open transaction, at which the group stands

  // Only for a group that does not advance.
  struct Content {
    int64_t size_bytes = 0;
    std::optional<Bytes> key;
    Bytes value_prefix;
  };
  std::optional<Content> content;
};

struct ConsumerPosition {
  int64_t committed = -1;             // for a share group, the share-partition start offset
  int64_t first_pass_committed = -1;  // the committed offset in the first collection pass
  bool is_assumed = false;            // it has never committed here, and `committed` is where it began at the latest
  std::vector<Commit> commits;        // within the lookback window, oldest first
  std::optional<UnreadRecord> next_record;
  client::RecordTotal lag;
  // One of `commits`, since which the group has been behind, and the end offset at its time; see lag_trend.h.
  size_t baseline_commit = 0;
  int64_t baseline_end = -1;
  std::optional<int64_t> share_lag;  // share groups only: records not yet completed; -1 if unknown
};

struct GenerationMember {
  std::string id;
  std::string client_id;  // normalized by stable_client_id()
  std::string host;
  int64_t max_poll_interval_ms = -1;  // Kafka's protocol calls it the rebalance timeout
};

// A group's membership after a rebalance.
struct Generation {
  int32_t number = -1;
  int64_t time_ms = -1;
  std::vector<GenerationMember> members;
};

struct GroupSnapshot {
  client::GroupDescription description;
  std::map<client::TopicPartition, ConsumerPosition> positions;
  std::vector<Generation> generations;  // within the lookback window, oldest first
  client::ConfigEntries settings;       // share groups only

  [[nodiscard]] bool is_share_group() const { return description.type == client::share_group_type; }
};

// A replica on a running broker that was outside the ISR in both collection passes.
struct LaggingReplica {
  client::TopicPartition partition;
  int32_t broker = -1;
  int64_t lag_bytes = -1;             // the leader's log size minus this replica's log size
  int64_t first_pass_lag_bytes = -1;  // the lag in the first collection pass
};

// A log directory with replicas of tiered partitions.
struct TieredDisk {
  int32_t broker = -1;
  std::string path;
  int64_t usable_bytes = -1;
  std::vector<client::TopicPartition> replicas;
};

// An open transaction with committed records behind it, which read_committed consumers cannot reach.
struct BlockingTransaction {
  client::TopicPartition partition;
  int64_t start_offset = -1;
  client::RecordTotal blocked;
  int64_t blocked_since_ms = -1;  // when the first of them arrived
  std::string id;                 // the transactional id; empty if unknown
};

struct ClusterSnapshot {
  int64_t now_ms = -1;              // wall-clock time of the second collection pass
  int64_t window_ms = 0;            // lookback window
  int64_t pass_interval_ms = 0;     // time between the two reads of committed offsets
  bool has_group_history = false;   // whether __consumer_offsets could be read
  bool has_upload_history = false;  // whether __remote_log_metadata could be read
  std::vector<client::BrokerDescription> brokers;
  std::set<int32_t> unresponsive_brokers;       // unfenced, but not responding
  std::map<int32_t, AlarmLevel> memory_alarms;  // by broker
  std::set<int32_t> crowded_brokers;            // more partitions are in use there than can be awake
  std::vector<FlaggedClient> flagged_clients;   // seen since the brokers started; may contain duplicates
  bool has_controller = true;
  client::QuorumDescription quorum;  // has no voters if DescribeQuorum failed
  std::vector<LaggingReplica> lagging_replicas;
  std::vector<TieredDisk> tiered_disks;
  std::optional<client::BackupStatus> backup;  // null without a store
  std::vector<client::MirrorStatus> mirrors;
  std::vector<client::OpenTransaction> untracked_transactions;  // open, but not in progress at a coordinator
  std::vector<BlockingTransaction> blocking_transactions;
  BalanceSnapshot balance;  // empty without a controller, or if a broker is unresponsive
  std::map<std::string, TopicSnapshot> topics;
  std::map<std::string, GroupSnapshot> groups;
  // Dead letters in the lookback window that have not been resent. Headers are dropped and values are truncated.
  std::vector<client::DeadLetter> dead_letters;
  bool has_more_dead_letters = false;            // `dead_letters` is incomplete
  bool auto_creates_dead_letter_topics = false;  // brokers auto-create dead-letter topics
  std::string dead_letter_prefix;                // required dead-letter topic name prefix; empty if unknown

  int64_t sampled_records = 0;
  int64_t sampled_bytes = 0;
  std::map<std::string, std::set<std::string>> not_examined;  // names of skipped resources, by reason
  // In a cluster with very many topics, `topics` lacks the healthy ones that nobody uses.
  int64_t idle_topics = 0;

  // How long a record may wait before that alone is a problem: some consumers commit only once a minute.
  [[nodiscard]] int64_t lag_threshold_ms() const { return std::min<int64_t>(300'000, window_ms / 2); }
  [[nodiscard]] bool is_running(int32_t broker_id) const {
    const auto broker = std::ranges::find(brokers, broker_id, &client::BrokerDescription::id);
    return broker != brokers.end() && !broker->is_fenced && !unresponsive_brokers.contains(broker_id);
  }
  [[nodiscard]] const PartitionSnapshot* find(const client::TopicPartition& partition) const {
    const auto topic = topics.find(partition.topic);
    const auto index = static_cast<size_t>(partition.partition);
    return topic == topics.end() || index >= topic->second.partitions.size() ? nullptr
                                                                             : &topic->second.partitions[index];
  }
};

}  // namespace moldau::doctor
