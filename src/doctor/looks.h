// The steps of an examination. Each adds to the facts, and notes in `unseen` what it could not see.
#pragma once

#include <functional>
#include <set>
#include <vector>

#include "client/fetcher.h"
#include "doctor/examination.h"

namespace moldau::doctor {

using client::task;
using client::TopicPartition;

struct Examination {
  client::Cluster& cluster;
  ExaminationOptions options;
  Facts facts;

  void miss(const std::string& reason, const std::string& name) { facts.unseen[reason].insert(name); }
  // A broker that does not answer is not asked again.
  void note_failure(int32_t broker_id, const client::Error& error);
  [[nodiscard]] bool is_silent(const TopicPartition& partition) const {
    const auto& leaders = facts.topics.at(partition.topic).metadata.partitions;
    return facts.silent_brokers.contains(leaders[static_cast<size_t>(partition.partition)].leader_id);
  }
};

enum class OffsetKind : uint8_t { end, start, first_in_window };
// Offsets of every partition that has a leader. Ask for the kinds in their order.
task<void> look_at_offsets(Examination& examination, OffsetKind kind);
task<void> look_at_settings(Examination& examination);
// The size of each partition on its leader's disk.
task<void> look_at_sizes(Examination& examination);
// The replicas on running brokers that are outside the ISR. The second look drops those that have joined it.
task<void> look_at_lagging_replicas(Examination& examination);
task<void> look_at_lagging_replicas_again(Examination& examination);
// Who writes with acks=0 or 1, or large batches; only brokers of Moldau know.
task<void> look_at_writers(Examination& examination);
// What waits in schedule topics. After the settings and the writers.
task<void> look_at_schedules(Examination& examination);

// Members and committed offsets of all groups. The second look moves the first one's offsets to `committed_before`.
task<void> look_at_groups(Examination& examination);
// Commits and rebalances within the window, from __consumer_offsets.
task<void> look_at_group_history(Examination& examination);
// What share groups have given up, and whether they keep it.
task<void> look_at_dead_letters(Examination& examination);
// The records at which groups stand or far behind which they are.
task<void> look_at_unread_records(Examination& examination);

// The newest records of the topics that are written most.
task<void> sample_records(Examination& examination);

inline constexpr size_t shown_value_bytes = 200;  // what the facts keep of a value
// Of key and value.
[[nodiscard]] int64_t size_of(const client::FetchedRecord& record);
inline constexpr const char* unreadable_topic = "no permission to read its records (READ)";

// Reads from `starts` to the current end of these partitions, until the facts have grown by `max_bytes` or the time
// limit for samples is reached. The visitor gets truncated records (client::for_preview), and returns the bytes of
// memory that it keeps for each. Returns the bytes read.
using RecordVisitor = std::function<size_t(const TopicPartition&, client::FetchedRecord&)>;
task<int64_t> read_records(Examination& examination, std::map<TopicPartition, int64_t> starts, int64_t max_bytes,
                           RecordVisitor visit);

}  // namespace moldau::doctor
