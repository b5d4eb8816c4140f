// Detects keys that appear in several partitions because producers use different hash functions, which breaks per-key
// ordering.
#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <set>

#include "doctor/detectors/detectors.h"
#include "doctor/detectors/formatting.h"
#include "doctor/detectors/partitioners.h"

namespace moldau::doctor {

namespace {

constexpr size_t min_split_keys = 3;        // fewer keys in several partitions could come from manual testing
constexpr size_t max_key_placements = 500;  // enough to distinguish the hash functions
constexpr size_t max_examples = 3;

// A key that was found in a partition.
struct KeyPlacement {
  const Bytes* key = nullptr;
  int32_t partition = 0;
};

// A hypothesis about how keys were partitioned: a partitioner, and the topic's current or an earlier partition count.
struct PartitioningHypothesis {
  const Partitioner* partitioner = nullptr;
  int32_t partition_count = 0;

  [[nodiscard]] bool matches(const KeyPlacement& placement) const {
    return partitioner->partition_of(*placement.key, partition_count) == placement.partition;
  }
};

PartitioningHypothesis best_hypothesis(const std::vector<KeyPlacement>& placements, int32_t partition_count) {
  PartitioningHypothesis best;
  int64_t best_count = -1;
  const auto consider = [&](const PartitioningHypothesis& candidate) {
    const auto match_count = std::ranges::count_if(
        placements, [&candidate](const KeyPlacement& placement) { return candidate.matches(placement); });
    if (match_count > best_count) {
      best_count = match_count;
      best = candidate;
    }
  };
  for (const Partitioner& candidate : partitioners) consider({&candidate, partition_count});
  // Records produced before partitions were added were hashed with the old partition count.
  for (int32_t earlier_count = partition_count - 1; earlier_count > 0; --earlier_count)
    for (const Partitioner& candidate : partitioners) consider({&candidate, earlier_count});
  return best;
}

// Greedily selects the hypotheses that together explain the key placements; returns an empty list if there are none.
// Each key appears in several partitions, so one hypothesis can never explain all placements. The last hypothesis must
// explain at least 90% of the remaining placements, because any hash function matches some placements by chance.
std::vector<PartitioningHypothesis> infer_partitioners(std::vector<KeyPlacement> placements, int32_t partition_count) {
  std::vector<PartitioningHypothesis> hypotheses;
  while (hypotheses.size() < partitioners.size()) {
    const size_t unexplained = placements.size();
    const PartitioningHypothesis best = hypotheses.emplace_back(best_hypothesis(placements, partition_count));
    const size_t explained =
        std::erase_if(placements, [&best](const KeyPlacement& placement) { return best.matches(placement); });
    if (explained * 10 < unexplained * 9) continue;
    const double hypothesis_count = static_cast<double>(partitioners.size()) * partition_count;
    const double coincidence_probability =
        hypothesis_count * std::pow(partition_count, -static_cast<double>(explained));
    if (coincidence_probability > 0.01) break;
    return hypotheses;
  }
  return {};
}

using PartitionsByKey = std::map<Bytes, std::set<int32_t>>;

std::string example_of(const Bytes& key, const std::set<int32_t>& partitions) {
  std::vector<std::string> numbers;
  for (const int32_t partition : partitions) numbers.push_back(std::to_string(partition));
  return fmt::format("{} in partitions {}", quoted(key), format_list(numbers));
}

// Whether most repeated keys appear in several partitions, which suggests that the producer ignores keys.
bool ignores_keys(const PartitionsByKey& split_keys, size_t repeated_keys) {
  return split_keys.size() * 2 > repeated_keys;
}

}  // namespace

Findings find_mixed_partitioners(const ClusterSnapshot& snapshot) {
  Findings findings;
  for (const auto& [name, topic] : snapshot.topics) {
    const auto partition_count = static_cast<int32_t>(topic.partitions.size());
    std::map<Bytes, int64_t> key_counts;
    PartitionsByKey split_keys;
    for (int32_t index = 0; index < partition_count; ++index)
      for (const SampledRecord& record : topic.partitions[static_cast<size_t>(index)].sample)
        if (record.key && !record.key->empty()) {  // librdkafka sends records with empty keys to random partitions
          ++key_counts[*record.key];
          split_keys[*record.key].insert(index);
        }
    std::erase_if(split_keys, [](const auto& candidate) { return candidate.second.size() < 2; });
    if (split_keys.size() < min_split_keys) continue;
    std::vector<KeyPlacement> placements;
    std::vector<std::string> examples;
    for (const auto& [key, partitions] : split_keys) {
      if (examples.size() < max_examples) examples.push_back(example_of(key, partitions));
      for (const int32_t partition : partitions)
        if (placements.size() < max_key_placements) placements.push_back({&key, partition});
    }
    const std::vector<PartitioningHypothesis> hypotheses = infer_partitioners(std::move(placements), partition_count);
    std::set<std::string_view> clients;
    for (const PartitioningHypothesis& candidate : hypotheses) clients.insert(candidate.partitioner->clients);
    if (clients.size() == 1) continue;  // only one partitioner: the keys moved because partitions were added
    const auto repeated = static_cast<size_t>(
        std::ranges::count_if(key_counts, [](const auto& candidate) { return candidate.second > 1; }));
    if (clients.empty() && !ignores_keys(split_keys, repeated)) continue;
    Finding& finding = findings.emplace_back(
        Finding{.severity = clients.empty() ? Severity::notice : Severity::warning,
                .pitfall = "mixed partitioners",
                .subject = {.topic = name},
                .summary = fmt::format("{} in topic {} appear in multiple partitions, which breaks per-key ordering",
                                       pluralize(split_keys.size(), "key"), name),
                .evidence = {format_list(examples)}});
    if (clients.empty()) {
      finding.evidence.emplace_back(
          "No known partitioner explains this: the producer ignores keys, as kafka-go does by default, or assigns "
          "partitions explicitly");
      finding.remedies = {
          "If ordering matters, configure the producer to hash the key (kafka-go: Balancer: kafka.Murmur2Balancer{})"};
      continue;
    }
    for (const std::string_view client : clients)
      finding.evidence.push_back(fmt::format("Some were written by {}", client));
    finding.remedies = {"Use the Java client's partitioner in all producers: in librdkafka, partitioner=murmur2_random",
                        "Existing records stay in their current partitions"};
  }
  return findings;
}

}  // namespace moldau::doctor
