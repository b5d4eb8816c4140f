#include <utility>

#include "doctor/looks.h"

namespace moldau::doctor {

namespace {

constexpr int32_t answer_max_bytes = 4 << 20;
constexpr int32_t partition_max_bytes = 256 << 10;

}  // namespace

int64_t size_of(const client::FetchedRecord& record) {
  return static_cast<int64_t>((record.key ? record.key->size() : 0) + (record.value ? record.value->size() : 0));
}

task<int64_t> read_records(Examination& examination, std::map<TopicPartition, int64_t> starts, int64_t max_bytes,
                           RecordVisitor visit) {
  client::Fetcher fetcher(
      examination.cluster,
      {.max_bytes = answer_max_bytes, .partition_max_bytes = partition_max_bytes, .is_observer = true});
  for (const auto& [partition, start] : starts)
    if (!examination.is_silent(partition)) fetcher.assign(partition, start);
  const int64_t deadline_us = runtime::Shard::current().now_us() + examination.options.sample_max_ms * 1000;
  int64_t bytes = 0;
  while (!fetcher.positions().empty() && bytes < max_bytes && runtime::Shard::current().now_us() < deadline_us) {
    auto fetched = co_await fetcher.poll(100);
    if (!fetched) break;
    for (client::FetchedPartition& one : *fetched) {
      for (client::FetchedRecord& record : one.records) {
        bytes += size_of(record);
        visit(one.partition, record);
      }
      if (one.error && one.error->code == protocol::ErrorCode::topic_authorization_failed)
        examination.miss(unreadable_topic, "topic " + one.partition.topic);
      const PartitionFacts* facts = examination.facts.find(one.partition);
      if (one.error || facts == nullptr || one.next_offset >= facts->end) fetcher.unassign(one.partition);
    }
  }
  co_return bytes;
}

}  // namespace moldau::doctor
