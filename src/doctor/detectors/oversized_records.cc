// Detects records larger than Kafka's default limits, which implies that the limits were raised.
#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "doctor/detectors/detectors.h"
#include "doctor/detectors/formatting.h"

namespace moldau::doctor {

static constexpr int64_t oversized_bytes = 1'000'000;  // just below the default max.request.size and max.message.bytes
static constexpr int64_t default_max_poll_records = 500;

// The size of the largest batch, by client id.
static std::map<std::string, int32_t> largest_batch_by_client(const ClusterSnapshot& snapshot,
                                                              const TopicSnapshot& topic) {
  std::map<std::string, int32_t> largest;
  for (const FlaggedProducer& producer : topic.flagged_producers)
    if (producer.last_oversized_timestamp >= snapshot.now_ms - snapshot.window_ms)
      largest[producer.client_id] = std::max(largest[producer.client_id], producer.largest_batch_bytes);
  return largest;
}

Findings find_oversized_records(const ClusterSnapshot& snapshot) {
  Findings findings;
  for (const auto& [name, topic] : snapshot.topics) {
    int64_t records = 0;
    int64_t bytes = 0;
    int64_t large_records = 0;
    int64_t large_bytes = 0;
    const SampledRecord* largest = nullptr;
    client::TopicPartition topic_partition{name, -1};
    std::vector<std::string> keys;
    for (size_t index = 0; index < topic.partitions.size(); ++index)
      for (const SampledRecord& record : topic.partitions[index].sample) {
        ++records;
        bytes += record.size_bytes;
        if (record.size_bytes < oversized_bytes) continue;
        ++large_records;
        large_bytes += record.size_bytes;
        if (const std::string key = quoted(record.key); std::ranges::find(keys, key) == keys.end()) keys.push_back(key);
        if (largest != nullptr && largest->size_bytes >= record.size_bytes) continue;
        largest = &record;
        topic_partition.partition = static_cast<int32_t>(index);
      }
    if (largest == nullptr) continue;
    Finding& finding = findings.emplace_back(Finding{
        .severity = Severity::warning,
        .pitfall = "oversized records",
        .subject = {.topic = name, .partition = topic_partition.partition},
        .summary = fmt::format("Topic {} has records of up to {}", name,
                               format_size(static_cast<uint64_t>(largest->size_bytes))),
        .evidence = {fmt::format("{} of {} sampled records are larger than 1 MB; they account for {} of the bytes",
                                 format_count(large_records), format_count(records), percentage(large_bytes, bytes)),
                     fmt::format("Largest record: {} at offset {}; keys of oversized records: {}",
                                 format_partition(topic_partition), largest->offset, format_list(keys)),
                     fmt::format(
                         "A consumer that receives {} of them in one poll needs {} of memory", default_max_poll_records,
                         format_size(static_cast<uint64_t>(large_bytes / large_records * default_max_poll_records)))},
        .remedies = {"Store the payload in an object store, and put a reference to it in the record"}});
    std::vector<std::string> producers;
    for (const auto& [client, batch_bytes] : largest_batch_by_client(snapshot, topic))
      producers.push_back(fmt::format("{} (up to {})", client, format_size(static_cast<uint64_t>(batch_bytes))));
    if (producers.empty())
      finding.remedies.push_back(fmt::format("To identify the producer: moldau consume {}:{} -o {} -n 1 -f json", name,
                                             topic_partition.partition, largest->offset));
    else
      finding.evidence.push_back(fmt::format("Client ids that write batches of this size: {}", format_list(producers)));
  }
  return findings;
}

}  // namespace moldau::doctor
