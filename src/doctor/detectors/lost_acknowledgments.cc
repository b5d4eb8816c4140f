// Detects topics that can lose acknowledged records in a single failure.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "doctor/detectors/detectors.h"
#include "doctor/detectors/formatting.h"
#include "doctor/durability_baseline.h"

namespace moldau::doctor {

namespace {

constexpr std::string_view lost_acknowledgments = "lost acknowledgments";

// Explains how a deviation from the durability baseline can lose records. Returns an empty string if it cannot.
std::string_view data_loss_risk(const Deviation& deviation, size_t brokers) {
  if (deviation.setting == "unclean.leader.election.enable")
    return "an out-of-sync replica can become leader, which loses acknowledged records";
  if (brokers < 2) return {};  // running a single broker is a deliberate choice
  if (deviation.setting == "replication.factor" && deviation.value == "1") return "a single disk failure loses data";
  if (deviation.setting == "min.insync.replicas" && deviation.value == "1")
    return "when the ISR shrinks, even acks=all can leave the only copy on the leader";
  return {};
}

Findings unsafe_settings(const ClusterSnapshot& snapshot) {
  std::vector<client::TopicMetadata> topics;
  std::map<std::string, client::ConfigEntries> settings;
  for (const auto& [name, topic] : snapshot.topics) {
    topics.push_back(topic.metadata);
    if (!topic.settings.empty()) settings[name] = topic.settings;
  }
  std::map<std::string, std::vector<Deviation>> by_setting;
  for (Deviation& deviation : topic_deviations(topics, settings))
    if (!data_loss_risk(deviation, snapshot.brokers.size()).empty())
      by_setting[deviation.setting].push_back(std::move(deviation));
  Findings findings;
  for (const auto& [setting, found] : by_setting) {
    std::vector<std::string> names;
    for (const Deviation& entry : found) names.push_back(entry.topic);
    Finding& finding = findings.emplace_back(
        Finding{.severity = Severity::warning,
                .pitfall = lost_acknowledgments,
                .summary = fmt::format("{} with {}={}: {}", pluralize(found.size(), "topic"), setting,
                                       found.front().value, data_loss_risk(found.front(), snapshot.brokers.size())),
                .evidence = {format_list(names)},
                .remedies = {found.front().remedy}});
    if (found.size() == 1) finding.subject.topic = found.front().topic;
    if (found.size() > 1) finding.remedies.emplace_back("moldau cluster check lists the command for each topic");
  }
  return findings;
}

constexpr std::string_view safe_producer_advice = "Set acks=all and enable.idempotence=true in its producers";

std::string_view acks_risk(int16_t acks) {
  return acks == 0 ? "acks=0: the producer is not notified if a record is rejected or lost"
                   : "acks=1: if the leader fails, acknowledged records that were not yet replicated are lost";
}

// Uses the acks values that the brokers observed. This is exact, but only Moldau brokers report those values.
std::optional<Finding> observed_unsafe_producers(const ClusterSnapshot& snapshot, const std::string& name,
                                                 const TopicSnapshot& topic, bool is_replicated) {
  std::map<int16_t, std::set<std::string>> clients;  // by acks
  for (const FlaggedProducer& producer : topic.flagged_producers)
    if (producer.last_unsafe_timestamp >= snapshot.now_ms - snapshot.window_ms && (is_replicated || producer.acks == 0))
      clients[producer.acks].insert(producer.client_id);
  if (clients.empty()) return std::nullopt;
  // min.insync.replicas >= 2 shows that acknowledged records are meant to survive a failure. With a lower value, acks=0
  // or acks=1 may be intentional.
  const bool may_be_intentional = client::config_as_number(topic.settings, "min.insync.replicas").value_or(1) < 2;
  Finding finding{
      .severity = may_be_intentional ? Severity::notice : Severity::warning,
      .pitfall = lost_acknowledgments,
      .subject = {.topic = name},
      .summary = fmt::format("Topic {} is written with {}", name,
                             clients.size() > 1 ? "acks=0 and acks=1" : fmt::format("acks={}", clients.begin()->first)),
      .remedies = {std::string(safe_producer_advice)}};
  for (const auto& [acks, names] : clients)
    finding.evidence.push_back(
        fmt::format("{}; client ids: {}", acks_risk(acks), format_list({names.begin(), names.end()})));
  return finding;
}

// A heuristic for brokers that do not report acks. Idempotent producers always use acks=all, so only non-idempotent
// producers are suspect. Those may still use acks=all, as librdkafka does by default.
std::optional<Finding> suspected_unsafe_producers(const std::string& name, const TopicSnapshot& topic) {
  int64_t sampled = 0;
  int64_t non_idempotent = 0;
  for (const PartitionSnapshot& partition : topic.partitions) {
    sampled += static_cast<int64_t>(partition.sample.size());
    non_idempotent += std::ranges::count(partition.sample, false, &SampledRecord::is_idempotent);
  }
  if (non_idempotent == 0) return std::nullopt;
  return Finding{.severity = Severity::notice,
                 .pitfall = lost_acknowledgments,
                 .subject = {.topic = name},
                 .summary = fmt::format("Topic {} is written without idempotence, perhaps with acks=1 or 0", name),
                 .evidence = {fmt::format(
                     "{} of its sampled records have no producer id; the log does not record the acks setting",
                     percentage(non_idempotent, sampled))},
                 .remedies = {std::string(safe_producer_advice)}};
}

Findings unsafe_producers(const ClusterSnapshot& snapshot) {
  Findings findings;
  for (const auto& [name, topic] : snapshot.topics) {
    const bool is_replicated = std::ranges::any_of(topic.metadata.partitions,
                                                   [](const auto& partition) { return partition.replicas.size() > 1; });
    std::optional<Finding> finding = observed_unsafe_producers(snapshot, name, topic, is_replicated);
    // With one replica, acks=1 is equivalent to acks=all.
    if (!finding && is_replicated && !topic.are_producers_known) finding = suspected_unsafe_producers(name, topic);
    if (finding) findings.push_back(std::move(*finding));
  }
  return findings;
}

}  // namespace

Findings find_lost_acknowledgments(const ClusterSnapshot& snapshot) {
  Findings findings = unsafe_settings(snapshot);
  std::ranges::move(unsafe_producers(snapshot), std::back_inserter(findings));
  return findings;
}

}  // namespace moldau::doctor
