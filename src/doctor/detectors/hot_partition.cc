// Detects partitions that receive far more than their share of a topic's records, so that adding consumers does not
// help.
#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "doctor/detectors/detectors.h"
#include "doctor/detectors/formatting.h"

namespace moldau::doctor {

namespace {

// Below this load, skew is harmless and may just be a sticky partitioner filling one batch at a time.
constexpr int64_t hot_records_per_s = 500;
constexpr int64_t hot_bytes_per_s = 5'000'000;

constexpr size_t max_reported_keys = 5;

// The fraction of a topic's records at which a partition counts as hot: three times its fair share, clamped to between
// 10% and 80%.
double hot_share_threshold(size_t partitions) { return std::clamp(3.0 / static_cast<double>(partitions), 0.1, 0.8); }

struct KeyLoad {
  std::optional<Bytes> key;
  int64_t records = 0;
};

std::vector<KeyLoad> keys_of(const std::vector<SampledRecord>& sample) {
  std::map<std::optional<Bytes>, int64_t> counts;
  for (const SampledRecord& record : sample) ++counts[record.key];
  std::vector<KeyLoad> keys;
  for (const auto& [key, records] : counts) keys.push_back({key, records});
  std::ranges::sort(keys, std::greater<>{}, &KeyLoad::records);
  return keys;
}

void add_key_evidence(Finding& finding, const std::vector<SampledRecord>& sample, size_t partitions) {
  if (sample.empty()) return;
  const auto total = static_cast<int64_t>(sample.size());
  const std::vector<KeyLoad> keys = keys_of(sample);
  if (!keys.front().key && keys.front().records * 2 > total) {
    finding.evidence.push_back(
        fmt::format("{} of its sampled records have no key", percentage(keys.front().records, total)));
    finding.remedies = {
        "The producer sends them all to this partition: configure it to distribute records that have no key",
        "For rsyslog's omkafka, set partitions.auto=\"on\""};
    return;
  }
  int64_t top_key_records = 0;
  std::vector<std::string> top_keys;
  for (const KeyLoad& load : keys) {
    if (top_keys.size() == max_reported_keys || load.records * 20 < total) break;
    top_key_records += load.records;
    top_keys.push_back(fmt::format("{} {}", quoted(load.key), percentage(load.records, total)));
  }
  if (top_key_records * 2 > total) {
    finding.evidence.push_back(fmt::format("Top sampled keys: {}", format_list(top_keys)));
    // Hashing spreads the load evenly only if there are several salted keys per partition.
    finding.remedies = {
        fmt::format("If ordering is not required, salt these keys, for example with a suffix from 1 to {}",
                    4 * partitions),
        "Adding partitions does not help: a key always maps to one partition"};
  } else {
    finding.evidence.push_back(fmt::format("{} among {} sampled records, and none dominates",
                                           pluralize(keys.size(), "key"), format_count(total)));
    finding.remedies = {"Check the producers' partitioner: the default one would distribute this many keys evenly"};
  }
}

}  // namespace

Findings find_hot_partitions(const ClusterSnapshot& snapshot) {
  Findings findings;
  for (const auto& [name, topic] : snapshot.topics) {
    if (topic.partitions.size() < 2 || topic.metadata.is_internal) continue;
    const auto hottest = std::ranges::max_element(topic.partitions, {}, &PartitionSnapshot::recent_records);
    int64_t total = 0;
    for (const PartitionSnapshot& partition : topic.partitions) total += partition.recent_records();
    const int64_t records = hottest->recent_records();
    const int64_t window_s = std::max<int64_t>(1, snapshot.window_ms / 1000);
    if (records < hot_records_per_s * window_s && records * hottest->bytes_per_record(0) < hot_bytes_per_s * window_s)
      continue;
    if (static_cast<double>(records) < hot_share_threshold(topic.partitions.size()) * static_cast<double>(total))
      continue;
    const client::TopicPartition topic_partition{name, static_cast<int32_t>(hottest - topic.partitions.begin())};
    Finding& finding = findings.emplace_back(Finding{
        .severity = Severity::warning,
        .pitfall = "hot partition",
        .subject = {.topic = name, .partition = topic_partition.partition},
        .summary =
            fmt::format("{} receives {} of the records in topic {}, which has {} partitions",
                        format_partition(topic_partition), percentage(records, total), name, topic.partitions.size()),
        .evidence = {fmt::format("{} of {} records in the last {}", format_count(records), format_count(total),
                                 format_duration(snapshot.window_ms))}});
    add_key_evidence(finding, hottest->sample, topic.partitions.size());
  }
  return findings;
}

}  // namespace moldau::doctor
