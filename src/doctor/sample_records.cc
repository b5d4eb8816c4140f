#include <algorithm>
#include <utility>

#include "doctor/looks.h"
#include "doctor/schedule_settings.h"
#include "protocol/topic_name.h"

namespace moldau::doctor {

namespace {

constexpr size_t partitions_max = 200;
constexpr int64_t records_max = 2'000;         // per partition
constexpr int64_t usual_record_bytes = 1'000;  // estimate for when the partition size is unknown
// Memory per sampled record, including the detectors' tables, which hold two more copies of its key.
constexpr size_t sampled_record_bytes = 256;
constexpr size_t key_copies = 3;
constexpr int64_t usual_kept_bytes = sampled_record_bytes + key_copies * 40;

struct Candidate {
  const std::string* topic = nullptr;
  int64_t recent_bytes = 0;
};

struct Wanted {
  TopicPartition partition;
  int64_t end = 0;
  int64_t records = 0;
  int64_t record_bytes = 0;
};

// Splits the byte budget and returns each partition's start offset. Unused shares go to the other partitions.
std::map<TopicPartition, int64_t> divide(std::vector<Wanted> wanted, int64_t bytes) {
  std::ranges::sort(wanted, {}, [](const Wanted& one) { return one.records * one.record_bytes; });
  std::map<TopicPartition, int64_t> starts;
  for (const Wanted& one : wanted) {
    const int64_t share = bytes / static_cast<int64_t>(wanted.size() - starts.size());
    const int64_t records = std::clamp<int64_t>(share / one.record_bytes, 1, one.records);
    starts[one.partition] = one.end - records;
    bytes = std::max<int64_t>(0, bytes - records * one.record_bytes);
  }
  return starts;
}

}  // namespace

task<void> sample_records(Examination& examination) {
  Facts& facts = examination.facts;
  std::vector<Candidate> candidates;
  for (const auto& [name, topic] : facts.topics) {
    if (protocol::is_internal_topic(name)) continue;
    Candidate candidate{.topic = &name};
    for (const PartitionFacts& partition : topic.partitions)
      candidate.recent_bytes += partition.recent_records() * partition.bytes_per_record(usual_record_bytes);
    if (candidate.recent_bytes > 0) candidates.push_back(candidate);
  }
  std::ranges::sort(candidates, std::greater<>{}, &Candidate::recent_bytes);
  std::vector<Wanted> wanted;
  for (const Candidate& candidate : candidates) {
    const TopicFacts& topic = facts.topics[*candidate.topic];
    if (!wanted.empty() && wanted.size() + topic.partitions.size() > partitions_max) continue;
    for (size_t index = 0; index < topic.partitions.size(); ++index)
      if (const int64_t recent = topic.partitions[index].recent_records(); recent > 0)
        wanted.push_back(
            {.partition = {*candidate.topic, static_cast<int32_t>(index)},
             .end = topic.partitions[index].end,
             .records = std::min(recent, records_max),
             .record_bytes = std::max(usual_kept_bytes, topic.partitions[index].bytes_per_record(usual_record_bytes))});
  }
  std::map<TopicPartition, int64_t> starts = divide(std::move(wanted), examination.options.sample_max_bytes);
  facts.sampled_bytes = co_await read_records(
      examination, std::move(starts), examination.options.sample_max_bytes,
      [&facts](const TopicPartition& partition, client::FetchedRecord& record) -> size_t {
        if (record.omitted_key_bytes > 0) return 0;  // a truncated key cannot be hashed
        ++facts.sampled_records;
        for (const std::string& name : delivery_headers_of(record))
          ++facts.topics[partition.topic].delivery_headers[name];
        const int64_t size_bytes = size_of(record);
        const size_t kept_bytes = sampled_record_bytes + key_copies * record.key_bytes();
        facts.topics[partition.topic].partitions[static_cast<size_t>(partition.partition)].sample.push_back(
            {.offset = record.offset,
             .timestamp_ms = record.timestamp_ms,
             .key = std::move(record.key),
             .size_bytes = size_bytes,
             .is_idempotent = record.has_producer_id});
        return kept_bytes;
      });
}

}  // namespace moldau::doctor
