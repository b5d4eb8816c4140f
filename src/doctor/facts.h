// What an examination has seen of a cluster and its clients. Detectors read nothing else.
//
// -1 stands for what is unknown, because a broker did not answer or the caller has no permission.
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
#include "client/cluster.h"
#include "client/configs.h"
#include "client/dead_letter.h"
#include "client/groups.h"
#include "client/nodes.h"
#include "client/schedules.h"
#include "protocol/messages/describe_producers_response.h"

namespace moldau::doctor {

// A client that writes with acks=0 or 1, or large batches.
using NotableWriter = protocol::DescribeProducersResponse::NotableWriter;

struct SampledRecord {
  int64_t offset = -1;
  int64_t timestamp_ms = -1;
  std::optional<Bytes> key;
  int64_t size_bytes = 0;      // of key and value, uncompressed
  bool is_idempotent = false;  // its producer is
};

struct PartitionFacts {
  int64_t start = -1;                 // the log start offset
  int64_t end = -1;                   // the high watermark
  int64_t recent_start = -1;          // where the window begins; `end` if nothing was written in it
  int64_t bytes = -1;                 // on the leader's disk
  std::vector<SampledRecord> sample;  // of the newest records, within the window

  [[nodiscard]] int64_t recent_records() const { return recent_start < 0 || end < 0 ? 0 : end - recent_start; }
  [[nodiscard]] int64_t bytes_per_record(int64_t unknown) const {
    return bytes > 0 && start >= 0 && end > start ? bytes / (end - start) + 1 : unknown;
  }
};

struct TopicFacts {
  client::TopicMetadata metadata;
  client::ConfigEntries settings;              // empty: unknown
  std::vector<PartitionFacts> partitions;      // by index
  std::vector<NotableWriter> notable_writers;  // since the leaders' start; one may be there several times
  bool are_writers_known = false;              // by all leaders: those of Apache Kafka know none

  std::map<int32_t, client::ScheduleStatus> schedules;  // of a schedule topic, by partition, if its leader responded
  std::map<std::string, size_t> delivery_headers;       // how many sampled records have each: delivery_headers_of()
};

struct Commit {
  int64_t time_ms = -1;
  int64_t offset = -1;
};

// The first record that a group has not read, apart from those of open and aborted transactions.
struct UnreadRecord {
  int64_t offset = -1;
  int64_t timestamp_ms = -1;
  int64_t size_bytes = 0;
  std::optional<Bytes> key;
  Bytes value_start;
};

struct ReadPosition {
  int64_t committed = -1;         // in a share group: the first record that is not done
  int64_t committed_before = -1;  // at the first of the two looks
  std::vector<Commit> commits;    // within the window, oldest first
  std::optional<UnreadRecord> next;
  std::optional<int64_t> left;  // only in share groups: number of records that are not done; -1: unknown
};

struct GenerationMember {
  std::string id;
  std::string client_id;  // lasting_client_id()
  std::string host;
  int64_t max_poll_interval_ms = -1;  // Kafka's protocol calls it the rebalance timeout
};

// A group after a rebalance.
struct Generation {
  int32_t number = -1;
  int64_t time_ms = -1;
  std::vector<GenerationMember> members;
};

struct GroupFacts {
  client::GroupDescription description;
  std::map<client::TopicPartition, ReadPosition> positions;
  std::vector<Generation> generations;  // within the window, oldest first
  client::ConfigEntries settings;       // only of share groups

  [[nodiscard]] bool is_share_group() const { return description.type == client::share_group_type; }
};

// A replica on a running broker that was outside the ISR at both looks.
struct LaggingReplica {
  client::TopicPartition partition;
  int32_t broker = -1;
  int64_t bytes_behind = -1;         // its leader's log
  int64_t bytes_behind_before = -1;  // at the first look
};

struct Facts {
  int64_t now_ms = -1;       // when the examination ended
  int64_t window_ms = 0;     // how far back it looked
  int64_t observed_ms = 0;   // between the two looks at the groups' positions
  bool has_history = false;  // whether __consumer_offsets could be read
  std::vector<client::BrokerDescription> brokers;
  std::set<int32_t> silent_brokers;             // registered as running, but they do not answer
  std::map<int32_t, AlarmLevel> memory_alarms;  // by broker
  bool has_controller = true;
  client::QuorumDescription quorum;  // without voters: unknown
  std::vector<LaggingReplica> lagging_replicas;
  std::map<std::string, TopicFacts> topics;
  std::map<std::string, GroupFacts> groups;
  // Those of the window that were not sent back, without their headers and with the start of their values.
  std::vector<client::DeadLetter> dead_letters;
  bool has_more_dead_letters = false;       // than those
  bool creates_dead_letter_topics = false;  // the brokers do, once a letter needs one
  std::string dead_letter_prefix;           // with which the names of their topics must begin; empty: unknown

  int64_t sampled_records = 0;
  int64_t sampled_bytes = 0;
  std::map<std::string, std::set<std::string>> unseen;  // what could not be examined: a reason, and the names

  [[nodiscard]] bool is_running(int32_t broker_id) const {
    const auto broker = std::ranges::find(brokers, broker_id, &client::BrokerDescription::id);
    return broker != brokers.end() && !broker->is_fenced && !silent_brokers.contains(broker_id);
  }
  [[nodiscard]] const PartitionFacts* find(const client::TopicPartition& partition) const {
    const auto topic = topics.find(partition.topic);
    const auto index = static_cast<size_t>(partition.partition);
    return topic == topics.end() || index >= topic->second.partitions.size() ? nullptr
                                                                             : &topic->second.partitions[index];
  }
};

}  // namespace moldau::doctor
