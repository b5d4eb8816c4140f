#include "recorded_calls.h"

#include "values.h"

namespace moldau::sim {

using client::Cluster;
using runtime::Shard;
using runtime::task;

client::Fetcher make_fetcher(Cluster& cluster, const Workload& workload, const Reader& reader) {
  client::Fetcher fetcher(cluster, {.isolation = workload.isolation});
  for (const auto& [partition, next] : reader.positions) fetcher.assign(topic_partition(partition), next);
  return fetcher;
}

namespace {

void record_log_start(Workload& workload, Cluster& cluster, int partition, int64_t offset) {
  workload.history.log_starts.push_back({.partition = partition_name(partition),
                                         .completed_us = Shard::current().now_us(),
                                         .offset = offset,
                                         .wall_clock_ms = cluster.environment().wall_clock_ms()});
}

// Seeks to the log start offset after retention deleted the records at the reader's position. Always returns false, so
// that the caller creates a new fetcher.
task<bool> move_to_log_start(Cluster& cluster, Workload& workload, Reader& reader, int partition) {
  std::vector<client::OffsetQuery> queries{
      {.partition = topic_partition(partition), .timestamp = client::earliest_offset}};
  const auto found = co_await client::find_offsets(cluster, std::move(queries));
  if (!found || found->front().error) co_return false;
  record_log_start(workload, cluster, partition, found->front().offset);
  if (found->front().offset < reader.positions[partition]) co_return false;
  reader.positions[partition] = found->front().offset;
  reader.repositioned.insert(partition_name(partition));
  co_return false;
}

// Identifies the replica that served a request, by its broker and the time it was opened. Returns nullopt if it was
// opened after the request was sent, because its predecessor may have served the request.
std::optional<int64_t> replica_incarnation_of(const Workload& workload, const client::FetchedPartition& fetched,
                                              int64_t invoked_us) {
  if (!workload.is_cluster()) return 0;  // a single node's watermarks never regress, even across restarts
  if (fetched.broker_id < 0) return std::nullopt;
  const Server& broker = *workload.brokers.at(static_cast<size_t>(fetched.broker_id - 1));
  const int64_t opened_us = workload.replica_opened_us.at({&broker.machine, partition_name(fetched.partition)});
  if (opened_us >= invoked_us) return std::nullopt;
  return opened_us * 1000 + fetched.broker_id;
}

void record_watermarks(Workload& workload, Cluster& cluster, const client::FetchedPartition& fetched,
                       int64_t invoked_us) {
  if (fetched.high_watermark < 0) return;
  const std::optional<int64_t> replica = replica_incarnation_of(workload, fetched, invoked_us);
  if (!replica) return;
  workload.history.watermarks.push_back({.partition = partition_name(fetched.partition.partition),
                                         .invoked_us = invoked_us,
                                         .completed_us = Shard::current().now_us(),
                                         .high_watermark = fetched.high_watermark,
                                         .last_stable_offset = fetched.last_stable_offset,
                                         .replica_incarnation = *replica,
                                         .log_start_offset = fetched.log_start_offset});
  record_log_start(workload, cluster, fetched.partition.partition, fetched.log_start_offset);
}

}  // namespace

task<bool> poll(client::Fetcher& fetcher, Workload& workload, Reader& reader) {
  Operation operation{.process = reader.process, .invoked_us = Shard::current().now_us(), .group = reader.group};
  const auto fetched = co_await fetcher.poll(500);
  if (!fetched) co_return false;
  operation.completed_us = Shard::current().now_us();
  operation.repositioned = std::exchange(reader.repositioned, {});
  bool is_ok = true;
  std::optional<int> out_of_range;
  for (const client::FetchedPartition& entry : *fetched) {
    const int partition = entry.partition.partition;
    for (const client::FetchedRecord& record : entry.records)
      operation.read.push_back({partition_name(partition), record.offset, value_of(record.value), record.timestamp_ms});
    if (entry.error) {
      is_ok = false;
      check_client_error(workload, "a consumer", *entry.error);
      if (entry.error->code == protocol::ErrorCode::offset_out_of_range) out_of_range = partition;
      // To a consumer, the error means that the record at its position was deleted.
      if (out_of_range == partition && workload.tiering)
        record_log_start(workload, fetcher.cluster(), partition, entry.next_offset + 1);
    } else {
      record_watermarks(workload, fetcher.cluster(), entry, operation.invoked_us);
    }
    if (entry.next_offset >= 0) reader.positions[partition] = entry.next_offset;
  }
  reader.last_poll_index = workload.history.operations.size();
  workload.history.operations.push_back(std::move(operation));
  if (out_of_range) co_return co_await move_to_log_start(fetcher.cluster(), workload, reader, *out_of_range);
  co_return is_ok;
}

RecordedCommits record_commits(Workload& workload, const Reader& reader, int generation, Outcome outcome) {
  std::vector<Commit>& commits = workload.history.commits;
  RecordedCommits recorded{.offsets = {}, .first = commits.size()};
  for (const auto& [partition, next] : reader.positions) {
    recorded.offsets.push_back(
        {.partition = topic_partition(partition), .offset = next, .leader_epoch = -1, .metadata = {}});
    commits.push_back({.group = reader.group,
                       .partition = partition_name(partition),
                       .invoked_us = Shard::current().now_us(),
                       .completed_us = INT64_MAX,
                       .outcome = outcome,
                       .generation = generation,
                       .offset = next,
                       .processed_offset = next,
                       .member = reader.member,
                       .assigned_us = reader.assigned_us});
  }
  recorded.end = commits.size();
  return recorded;
}

void record_outcome(Workload& workload, const RecordedCommits& recorded, Outcome outcome) {
  for (size_t i = recorded.first; i < recorded.end; ++i) {
    Commit& commit = workload.history.commits[i];
    commit.completed_us = Shard::current().now_us();
    commit.outcome = outcome;
    if (outcome != Outcome::ok) continue;
    int64_t& highest = workload.acknowledged_commits[{commit.group, commit.partition}];
    highest = std::max(highest, commit.offset);
  }
}

task<bool> commit(Cluster& cluster, Workload& workload, Reader reader, client::CommittingMember member) {
  const RecordedCommits recorded = record_commits(workload, reader, member.generation, Outcome::info);
  if (recorded.offsets.empty()) co_return true;
  const auto outcome = co_await client::commit_offsets(cluster, reader.group, recorded.offsets, std::move(member));
  record_outcome(workload, recorded, outcome ? Outcome::ok : Outcome::info);
  if (!outcome) check_client_error(workload, "a committing consumer", outcome.error());
  co_return outcome.has_value();
}

task<std::map<int, int64_t>> fetch_committed(Cluster& cluster, Workload& workload, std::string group) {
  const int64_t invoked_us = Shard::current().now_us();
  const auto found = co_await client::committed_offsets(cluster, group, workload.isolation);
  std::map<int, int64_t> offsets;
  if (!found) co_return offsets;
  for (int i = 0; i < workload.partitions; ++i) offsets[i] = -1;
  for (const client::CommittedOffset& entry : *found) offsets[entry.partition.partition] = entry.offset;
  for (const auto& [partition, offset] : offsets)
    workload.history.fetched_offsets.push_back(
        {group, partition_name(partition), invoked_us, Shard::current().now_us(), offset});
  co_return offsets;
}

task<bool> seek_to_committed(Cluster& cluster, Workload& workload, Reader& reader, std::set<int> partitions) {
  const std::map<int, int64_t> committed = co_await fetch_committed(cluster, workload, reader.group);
  if (committed.empty()) co_return false;
  reader.positions.clear();
  for (const int partition : partitions) {
    reader.positions[partition] = std::max<int64_t>(committed.at(partition), 0);
    reader.repositioned.insert(partition_name(partition));
  }
  co_return true;
}

void record_membership(Workload& workload, Reader& reader, std::string identity, int generation, int64_t requested_us,
                       const std::vector<client::TopicPartition>& partitions) {
  reader.member = std::move(identity);
  reader.assigned_us = Shard::current().now_us();
  Membership& recorded = workload.history.memberships.emplace_back();
  recorded.group = reader.group;
  recorded.identity = reader.member;
  recorded.generation = generation;
  recorded.requested_us = requested_us;
  recorded.assigned_us = reader.assigned_us;
  for (const client::TopicPartition& entry : partitions) recorded.partitions.insert(partition_name(entry));
}

task<void> look_up_timestamp(Cluster& cluster, Workload& workload, runtime::simulated::Random& random) {
  const int partition = static_cast<int>(random.below(static_cast<uint64_t>(workload.partitions)));
  const int64_t timestamp_ms = cluster.environment().wall_clock_ms() - random.between(0, 15'000);
  const int64_t invoked_us = Shard::current().now_us();
  std::vector<client::OffsetQuery> queries{{.partition = topic_partition(partition), .timestamp = timestamp_ms}};
  const auto found = co_await client::find_offsets(cluster, std::move(queries));
  if (!found || found->front().error) co_return;
  workload.history.lookups.push_back({.partition = partition_name(partition),
                                      .invoked_us = invoked_us,
                                      .completed_us = Shard::current().now_us(),
                                      .timestamp_ms = timestamp_ms,
                                      .found_offset = found->front().offset,
                                      .wall_clock_ms = cluster.environment().wall_clock_ms()});
}

}  // namespace moldau::sim
