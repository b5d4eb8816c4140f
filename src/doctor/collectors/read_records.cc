#include <algorithm>
#include <utility>

#include "doctor/collectors/collectors.h"

namespace moldau::doctor {

namespace {

constexpr int64_t max_compression_ratio = 16;  // caps the decompressed bytes read, as a multiple of `max_bytes`
constexpr int32_t partition_max_bytes = 256 << 10;
constexpr int max_attempts = 3;

// Null if the records have been deleted meanwhile.
std::optional<std::string> reason_to_report(const client::Error& error) {
  using enum protocol::ErrorCode;
  if (error.code == topic_authorization_failed) return unreadable_topic_reason;
  if (error.code == offset_out_of_range || error.code == unknown_topic_or_partition) return std::nullopt;
  if (error.kind == client::Error::Kind::malformed)
    return "some records were not read because a batch is corrupt or too large";
  return "cannot read its records: " +
         std::string(error.code == none ? "the leader does not respond" : protocol::error_name(error.code));
}

}  // namespace

int64_t size_of(const client::FetchedRecord& record) {
  return static_cast<int64_t>(record.key_bytes() + record.value_bytes());
}

task<int64_t> read_records(CollectorContext& context, std::map<TopicPartition, int64_t> start_offsets,
                           int64_t max_bytes, RecordVisitor visit) {
  client::Fetcher fetcher(context.cluster, client::for_preview({.partition_max_bytes = partition_max_bytes}));
  for (const auto& [partition, start] : start_offsets)
    if (!context.is_leader_unresponsive(partition))
      fetcher.assign(partition, std::max(start, context.snapshot.find(partition)->tiers.local_start));
  const int64_t deadline_us = runtime::Shard::current().now_us() + context.options.sample_max_ms * 1000;
  const auto skip = [&context](const TopicPartition& partition, const client::Error& error) {
    if (const auto reason = reason_to_report(error)) context.record_skipped(*reason, "topic " + partition.topic);
  };
  std::map<TopicPartition, int> attempts;
  int64_t bytes = 0;
  int64_t retained_bytes = 0;
  while (!fetcher.positions().empty() && bytes < max_bytes * max_compression_ratio &&
         runtime::Shard::current().now_us() < deadline_us) {
    auto fetched = co_await fetcher.poll(100);
    if (!fetched) {
      for (const auto& [partition, offset] : fetcher.positions()) skip(partition, fetched.error());
      break;
    }
    for (client::FetchedPartition& entry : *fetched) {
      for (client::FetchedRecord& record : entry.records) {
        bytes += size_of(record);
        retained_bytes += static_cast<int64_t>(visit(entry.partition, record));
        if (retained_bytes >= max_bytes) co_return bytes;
      }
      if (entry.error && client::should_retry(*entry.error) && entry.error->kind != client::Error::Kind::timed_out &&
          ++attempts[entry.partition] < max_attempts)
        continue;  // its leader may have moved
      if (entry.error) skip(entry.partition, *entry.error);
      const PartitionSnapshot* snapshot = context.snapshot.find(entry.partition);
      if (entry.error || snapshot == nullptr || entry.next_offset >= snapshot->end) fetcher.unassign(entry.partition);
    }
  }
  for (const auto& [partition, offset] : fetcher.positions())
    if (attempts.contains(partition))
      context.record_skipped("cannot read its records in time", "topic " + partition.topic);
  co_return bytes;
}

}  // namespace moldau::doctor
