// Detects poison records ("poison pills"), which a consumer group repeatedly fails to process.
#include <fmt/format.h>

#include "doctor/detectors/consumer_stall.h"
#include "doctor/detectors/detectors.h"
#include "doctor/detectors/formatting.h"

namespace moldau::doctor {

Findings find_poison_records(const ClusterSnapshot& snapshot) {
  Findings findings;
  for (const auto& [id, group] : snapshot.groups)
    for (const auto& [partition, position] : group.positions) {
      const auto stall = find_consumer_stall(snapshot, group, partition, position);
      if (!stall) continue;
      const UnreadRecord& record = *position.next_record;
      const bool is_membership_stable = stall->rejoins == 0 && stall->exceeded_poll_interval_ms == 0;
      Finding& finding = findings.emplace_back(Finding{
          .severity = is_membership_stable ? Severity::warning : Severity::critical,
          .pitfall = "poison record",
          .subject = {.topic = partition.topic, .partition = partition.partition, .group = id},
          .summary = fmt::format("Group {} has been stuck at offset {} of {} for at least {}", id, position.committed,
                                 format_partition(partition), format_duration(snapshot.now_ms - stall->since_ms))});
      if (record.content) {
        finding.record = {partition.topic, partition.partition, record.offset};
        finding.evidence.push_back(fmt::format("The record at offset {}: {}, {}, key {}, value {}", record.offset,
                                               format_timestamp(record.timestamp_ms),
                                               format_size(static_cast<uint64_t>(record.content->size_bytes)),
                                               quoted(record.content->key), quoted(record.content->value_prefix, 200)));
      }
      finding.evidence.push_back(fmt::format("Lag: {}", format_records(position.lag)));
      finding.remedies = {
          "Check the consumer's log. If it polls records in batches, the cause may be one of the following records",
          "Have the consumer send unprocessable records to a dead-letter topic and continue",
          fmt::format("To skip the record, stop the group, then: moldau group seek {} --topic {}:{} --to-offset {}", id,
                      partition.topic, partition.partition, record.offset + 1)};
      if (is_membership_stable) {
        finding.evidence.emplace_back(
            "The consumer is still in the group: it is processing slowly or retrying the record");
        finding.remedies.front() = "Check the consumer's log. If it is running a long task, no action is needed";
      } else if (stall->exceeded_poll_interval_ms > 0) {
        finding.evidence.push_back(
            fmt::format("Each attempt exceeds max.poll.interval.ms ({}), and another member then starts over",
                        format_duration(stall->exceeded_poll_interval_ms)));
        finding.remedies.front() =
            "Raise max.poll.interval.ms above the longest processing time per poll, or lower max.poll.records";
      } else {
        finding.evidence.push_back(
            fmt::format("Members have rejoined {} times since then, which suggests a crash loop", stall->rejoins));
      }
      if (is_faust_at_gap(group, position)) finding.remedies = {faust_remedy};
      if (snapshot.find(partition)->is_remote(record.offset)) {
        finding.evidence.emplace_back("The record is only in remote storage, so the cause may be the store");
        finding.remedies.insert(finding.remedies.begin(),
                                "First check /health on the partition's leader: skipping records does not help if the "
                                "store is failing");
      }
    }
  return findings;
}

}  // namespace moldau::doctor
