#include <algorithm>
#include <utility>

#include "doctor/collectors/collectors.h"

namespace moldau::doctor {

namespace {

constexpr int64_t max_compression_ratio = 16;  // caps the decompressed bytes read, as a multiple of `max_bytes`
constexpr int32_t partition_max_bytes = 256 << 10;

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
  int64_t bytes = 0;
  int64_t retained_bytes = 0;
  while (!fetcher.positions().empty() && bytes < max_bytes * max_compression_ratio &&
         runtime::Shard::current().now_us() < deadline_us) {
    auto fetched = co_await fetcher.poll(100);
    if (!fetched) break;
    for (client::FetchedPartition& entry : *fetched) {
      for (client::FetchedRecord& record : entry.records) {
        bytes += size_of(record);
        retained_bytes += static_cast<int64_t>(visit(entry.partition, record));
        if (retained_bytes >= max_bytes) co_return bytes;
      }
      if (entry.error && entry.error->code == protocol::ErrorCode::topic_authorization_failed)
        context.record_skipped(unreadable_topic_reason, "topic " + entry.partition.topic);
      if (entry.error && entry.error->kind == client::Error::Kind::malformed)
        context.record_skipped("some records were not read because a batch is corrupt or too large",
                               "topic " + entry.partition.topic);
      const PartitionSnapshot* snapshot = context.snapshot.find(entry.partition);
      if (entry.error || snapshot == nullptr || entry.next_offset >= snapshot->end) fetcher.unassign(entry.partition);
    }
  }
  co_return bytes;
}

}  // namespace moldau::doctor
