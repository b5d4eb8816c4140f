// Detects partitions in which a stable group has unconsumed records, but no member.
#include <fmt/format.h>

#include <algorithm>

#include "base/human_readable.h"
#include "doctor/detectors/consumer_stall.h"
#include "doctor/detectors/detectors.h"
#include "doctor/detectors/formatting.h"

namespace moldau::doctor {

Findings find_unassigned_partitions(const ClusterSnapshot& snapshot) {
  struct Unassigned {
    std::vector<std::string> partitions;
    client::RecordTotal lag;
    int64_t waited_ms = 0;
  };
  Findings findings;
  for (const auto& [id, group] : snapshot.groups) {
    if (group.description.state != "Stable" || group.is_share_group()) continue;
    std::set<std::string> subscribed;
    std::set<client::TopicPartition> assigned;
    for (const client::GroupMember& member : group.description.members) {
      subscribed.insert(member.topics.begin(), member.topics.end());
      assigned.insert(member.assignment.begin(), member.assignment.end());
    }
    for (const client::TopicPartition& partition : assigned) subscribed.insert(partition.topic);
    std::map<std::string, Unassigned> topics;
    for (const auto& [partition, position] : group.positions) {
      if (!position.next_record || assigned.contains(partition)) continue;
      Unassigned& topic = topics[partition.topic];
      topic.partitions.push_back(format_partition(partition));
      topic.lag.add(position.lag.records, position.lag.is_estimate);
      topic.waited_ms = std::max(topic.waited_ms, snapshot.now_ms - position.next_record->arrival_ms);
    }
    for (const auto& [name, topic] : topics) {
      Finding finding{.severity = Severity::notice,
                      .pitfall = "unassigned partitions",
                      .subject = {.topic = name, .group = id},
                      .evidence = {fmt::format("Lag: {} in {}; the oldest has waited {}", format_records(topic.lag),
                                               format_list(topic.partitions), format_duration(topic.waited_ms))}};
      if (subscribed.contains(name)) {
        // Most clients look for added partitions every 5 minutes.
        if (topic.waited_ms > snapshot.lag_threshold_ms() * 11 / 10) finding.severity = Severity::warning;
        finding.summary = fmt::format("No member of group {} reads {} of topic {}", id,
                                      pluralize(topic.partitions.size(), "partition"), name);
        finding.remedies = {
            "If they were added, restart a member. Most clients notice after 5 minutes and sarama after 10, but "
            "kafka-go and @platformatic/kafka never do"};
      } else {
        finding.summary = fmt::format("Group {} no longer reads topic {}, but still has offsets for it", id, name);
        finding.remedies = {fmt::format("If that is intended: moldau group offset-delete {} --topic {}", id, name)};
      }
      findings.push_back(std::move(finding));
    }
  }
  return findings;
}

}  // namespace moldau::doctor
