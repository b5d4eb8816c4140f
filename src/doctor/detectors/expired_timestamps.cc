// Detects records whose timestamps are past the retention when they arrive, as event times can be.
#include <fmt/format.h>

#include <algorithm>

#include "base/human_readable.h"
#include "doctor/detectors/detectors.h"
#include "doctor/detectors/formatting.h"

namespace moldau::doctor {

Findings find_expired_timestamps(const ClusterSnapshot& snapshot) {
  Findings findings;
  for (const auto& [name, topic] : snapshot.topics) {
    const auto policy = topic.settings.find("cleanup.policy");
    const int64_t retention_ms = client::config_as_number(topic.settings, "retention.ms").value_or(-1);
    if (policy == topic.settings.end() || !policy->second.value.value_or("").contains("delete") || retention_ms < 0)
      continue;
    // A segment expires with its newest timestamp, so a few late records do no harm.
    int64_t age_ms = -1;
    for (const PartitionSnapshot& partition : topic.partitions) {
      if (partition.sample.empty()) continue;
      const int64_t newest_ms = std::ranges::max(partition.sample, {}, &SampledRecord::timestamp_ms).timestamp_ms;
      if (newest_ms >= 0 && snapshot.now_ms - newest_ms - 2 * snapshot.window_ms > retention_ms)
        age_ms = snapshot.now_ms - newest_ms;
    }
    if (age_ms < 0) continue;
    findings.push_back(
        {.severity = Severity::warning,
         .pitfall = "expired timestamps",
         .subject = {.topic = name},
         .summary = fmt::format(
             "Records in topic {} are older than its retention when they arrive, and are deleted within minutes", name),
         .evidence = {fmt::format("Their timestamps are {} old, and retention.ms is {}", format_duration(age_ms),
                                  format_duration(retention_ms))},
         .remedies = {
             fmt::format(
                 "To keep them by their arrival: moldau topic alter {} --set message.timestamp.type=LogAppendTime",
                 name),
             "Or raise retention.ms above the age of the oldest events"}});
  }
  return findings;
}

}  // namespace moldau::doctor
