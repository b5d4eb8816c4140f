// Detects problems with __remote_log_metadata, which is the brokers' only index of the remote segments.
#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "doctor/detectors/detectors.h"
#include "doctor/detectors/formatting.h"
#include "doctor/tier_settings.h"
#include "protocol/topic_name.h"

namespace moldau::doctor {

namespace {

constexpr std::string_view remote_metadata = "remote metadata";

void add_expiring_metadata(Findings& findings, const ClusterSnapshot& snapshot, const TopicSnapshot& metadata) {
  const int64_t retention_ms = client::config_as_number(metadata.settings, "retention.ms").value_or(-1);
  const int64_t retention_bytes = client::config_as_number(metadata.settings, "retention.bytes").value_or(-1);
  if (retention_ms < 0 && retention_bytes < 0) return;
  std::vector<std::string> affected;
  for (const auto& [name, topic] : snapshot.topics) {
    const TierSettings settings = tier_settings(topic.settings);
    const bool is_covered = retention_bytes < 0 && settings.retention_ms >= 0 && settings.retention_ms < retention_ms;
    if (settings.is_tiered && !is_covered) affected.push_back(name);
  }
  if (affected.empty()) return;
  findings.push_back(
      {.severity = Severity::critical,
       .pitfall = remote_metadata,
       .subject = {.topic = metadata.metadata.name},
       .summary =
           fmt::format("Retention can delete records of {} whose segments are still needed", metadata.metadata.name),
       .evidence = {fmt::format("It has retention.ms={} and retention.bytes={}", retention_ms, retention_bytes),
                    fmt::format("Brokers would no longer find the old records of {}", format_list(affected))},
       .remedies = {fmt::format("moldau topic alter {} --set retention.ms=-1 --set retention.bytes=-1",
                                metadata.metadata.name)}});
}

void add_unwritable_metadata(Findings& findings, const TopicSnapshot& metadata) {
  const int64_t min_isr = client::config_as_number(metadata.settings, "min.insync.replicas").value_or(1);
  std::vector<std::string> unwritable;
  for (int32_t index = 0; const client::PartitionMetadata& partition : metadata.metadata.partitions) {
    if (partition.leader_id < 0 ||
        std::ssize(partition.isr) < std::min<int64_t>(min_isr, std::ssize(partition.replicas)))
      unwritable.push_back(format_partition({metadata.metadata.name, index}));
    ++index;
  }
  if (unwritable.empty()) return;
  findings.push_back({.pitfall = remote_metadata,
                      .subject = {.topic = metadata.metadata.name},
                      .summary = fmt::format("{} of {} cannot be written, which blocks uploads",
                                             pluralize(unwritable.size(), "partition"), metadata.metadata.name),
                      .evidence = {"Without a leader, or below min.insync.replicas: " + format_list(unwritable)},
                      .remedies = {"Bring back the brokers that host them: moldau cluster status"}});
}

void add_uninformed_leaders(Findings& findings, const ClusterSnapshot& snapshot) {
  std::map<std::pair<int32_t, protocol::ErrorCode>, std::vector<std::string>> by_leader;
  for (const auto& [name, topic] : snapshot.topics)
    for (size_t index = 0; index < topic.partitions.size(); ++index) {
      const TierSnapshot& tiers = topic.partitions[index].tiers;
      if (tiers.uploaded_end < 0 && tiers.error != protocol::ErrorCode::none)
        by_leader[{topic.metadata.partitions[index].leader_id, tiers.error}].push_back(
            format_partition({name, static_cast<int32_t>(index)}));
    }
  for (const auto& [key, partitions] : by_leader)
    findings.push_back({.pitfall = remote_metadata,
                        .summary = fmt::format(
                            "Broker {} does not know the remote segments of {}, and can neither upload nor read them",
                            key.first, pluralize(partitions.size(), "partition")),
                        .evidence = {fmt::format("ListOffsets fails with {} for {}", protocol::error_name(key.second),
                                                 format_list(partitions))},
                        .remedies = {"This is normal while a broker that has just started reads __remote_log_metadata",
                                     "Otherwise, check its /health and its log, and that it has moldau.remote.store"}});
}

}  // namespace

Findings find_remote_metadata_problems(const ClusterSnapshot& snapshot) {
  Findings findings;
  if (const auto topic = snapshot.topics.find(std::string(protocol::remote_log_metadata_topic));
      topic != snapshot.topics.end()) {
    add_expiring_metadata(findings, snapshot, topic->second);
    add_unwritable_metadata(findings, topic->second);
  }
  add_uninformed_leaders(findings, snapshot);
  return findings;
}

}  // namespace moldau::doctor
