// Notices about tiered topics that work, but perhaps not as their owner expects.
#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "doctor/detectors/consumer_stall.h"
#include "doctor/detectors/detectors.h"
#include "doctor/detectors/formatting.h"
#include "doctor/tier_settings.h"

namespace moldau::doctor {

// By default, local retention equals total retention, so remote.storage.enable alone frees no space.
Findings find_missing_local_retention(const ClusterSnapshot& snapshot) {
  Findings findings;
  for (const auto& [name, topic] : snapshot.topics) {
    const TierSettings settings = tier_settings(topic.settings);
    if (!settings.uploads || settings.local_retention_ms != settings.retention_ms ||
        settings.local_retention_bytes != settings.retention_bytes)
      continue;
    int64_t duplicated_bytes = 0;
    for (const PartitionSnapshot& partition : topic.partitions)
      if (partition.tiers.local_start >= 0 && partition.tiers.uploaded_end > partition.tiers.local_start)
        duplicated_bytes +=
            (partition.tiers.uploaded_end - partition.tiers.local_start) * partition.bytes_per_record(0);
    if (duplicated_bytes == 0) continue;
    findings.push_back(
        {.severity = Severity::notice,
         .pitfall = "no local retention",
         .subject = {.topic = name},
         .summary = fmt::format("Topic {} is tiered, but keeps all its records on the brokers' disks as well", name),
         .evidence = {"Its local retention equals its total retention, which is the default",
                      fmt::format("About {} are uploaded and still local, not counting the followers' copies",
                                  format_size(static_cast<uint64_t>(duplicated_bytes)))},
         .remedies = {fmt::format("To free that space: moldau topic alter {} --set local.retention.ms=...", name),
                      "If the store is meant only as a backup, no action is needed"}});
  }
  return findings;
}

Findings find_remote_readers(const ClusterSnapshot& snapshot) {
  struct RemoteLag {
    size_t partitions = 0;
    int64_t records = 0;
  };
  Findings findings;
  for (const auto& [id, group] : snapshot.groups) {
    std::map<std::string, RemoteLag> by_topic;
    for (const auto& [partition, position] : group.positions) {
      const PartitionSnapshot* log = snapshot.find(partition);
      if (log == nullptr || !log->is_remote(position.committed) || !is_assigned(group, partition)) continue;
      ++by_topic[partition.topic].partitions;
      by_topic[partition.topic].records += log->tiers.local_start - position.committed;
    }
    for (const auto& [topic, lag] : by_topic)
      findings.push_back(
          {.severity = Severity::notice,
           .pitfall = "remote reads",
           .subject = {.topic = topic, .group = id},
           .summary = fmt::format("Group {} is reading topic {} from remote storage", id, topic),
           .evidence = {fmt::format("It has {} to go in {} until it reaches the brokers' disks",
                                    pluralize(static_cast<size_t>(lag.records), "record"),
                                    pluralize(lag.partitions, "partition"))},
           .remedies = {"No action is needed for a replay. If the group is usually this far behind, a longer local "
                        "retention saves requests to the store"}});
  }
  return findings;
}

}  // namespace moldau::doctor
