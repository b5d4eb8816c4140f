#include <algorithm>
#include <utility>

#include "doctor/collectors/collectors.h"
#include "doctor/schedule_settings.h"

namespace moldau::doctor {

namespace {

constexpr size_t max_sampled_partitions = 200;
constexpr int64_t max_sampled_records = 2'000;   // per partition
constexpr int64_t default_record_bytes = 1'000;  // estimate for when the partition size is unknown
// Estimated memory per sampled record, including the detectors' lookup tables, which hold two more copies of the
// record's key.
constexpr size_t sampled_record_bytes = 256;
constexpr size_t key_copies = 3;
constexpr int64_t typical_retained_bytes = sampled_record_bytes + key_copies * 40;

struct Candidate {
  const std::string* topic = nullptr;
  int64_t recent_bytes = 0;
};

struct SampleRequest {
  TopicPartition partition;
  int64_t end = 0;
  int64_t records = 0;
  int64_t record_bytes = 0;
};

// Splits the byte budget evenly among the partitions, and returns the offset at which to start sampling each. Budget
// that a small partition does not need goes to the other partitions.
std::map<TopicPartition, int64_t> divide_budget(std::vector<SampleRequest> requests, int64_t bytes) {
  std::ranges::sort(requests, {}, [](const SampleRequest& request) { return request.records * request.record_bytes; });
  std::map<TopicPartition, int64_t> start_offsets;
  for (const SampleRequest& request : requests) {
    const int64_t share = bytes / static_cast<int64_t>(requests.size() - start_offsets.size());
    const int64_t records = std::clamp<int64_t>(share / request.record_bytes, 1, request.records);
    start_offsets[request.partition] = request.end - records;
    bytes = std::max<int64_t>(0, bytes - records * request.record_bytes);
  }
  return start_offsets;
}

}  // namespace

task<void> sample_records(CollectorContext& context) {
  ClusterSnapshot& snapshot = context.snapshot;
  std::vector<Candidate> candidates;
  for (const auto& [name, topic] : snapshot.topics) {
    if (topic.metadata.is_internal) continue;
    Candidate candidate{.topic = &name};
    for (const PartitionSnapshot& partition : topic.partitions)
      candidate.recent_bytes += partition.recent_records() * partition.bytes_per_record(default_record_bytes);
    if (candidate.recent_bytes > 0) candidates.push_back(candidate);
  }
  std::ranges::sort(candidates, std::greater<>{}, &Candidate::recent_bytes);
  std::vector<SampleRequest> requests;
  for (const Candidate& candidate : candidates) {
    const TopicSnapshot& topic = snapshot.topics[*candidate.topic];
    if (!requests.empty() && requests.size() + topic.partitions.size() > max_sampled_partitions) continue;
    for (size_t index = 0; index < topic.partitions.size(); ++index)
      if (const int64_t recent = topic.partitions[index].recent_records(); recent > 0)
        requests.push_back({.partition = {*candidate.topic, static_cast<int32_t>(index)},
                            .end = topic.partitions[index].end,
                            .records = std::min(recent, max_sampled_records),
                            .record_bytes = std::max(typical_retained_bytes,
                                                     topic.partitions[index].bytes_per_record(default_record_bytes))});
  }
  std::map<TopicPartition, int64_t> start_offsets =
      divide_budget(std::move(requests), context.options.sample_max_bytes);
  snapshot.sampled_bytes = co_await read_records(
      context, std::move(start_offsets), context.options.sample_max_bytes,
      [&snapshot](const TopicPartition& partition, client::FetchedRecord& record) -> size_t {
        if (record.omitted_key_bytes > 0) return 0;  // a truncated key cannot be hashed
        ++snapshot.sampled_records;
        for (const std::string& name : delivery_headers_of(record))
          ++snapshot.topics[partition.topic].delivery_headers[name];
        const int64_t size_bytes = size_of(record);
        const size_t retained_bytes = sampled_record_bytes + key_copies * record.key_bytes();
        snapshot.topics[partition.topic].partitions[static_cast<size_t>(partition.partition)].sample.push_back(
            {.offset = record.offset,
             .timestamp_ms = record.timestamp_ms,
             .key = std::move(record.key),
             .size_bytes = size_bytes,
             .is_idempotent = record.has_producer_id});
        return retained_bytes;
      });
}

}  // namespace moldau::doctor
