// Detects poison records, which a group cannot get past.
#include <fmt/format.h>

#include "doctor/detectors.h"
#include "doctor/standstill.h"
#include "doctor/wording.h"

namespace moldau::doctor {

Findings find_poison_records(const Facts& facts) {
  Findings findings;
  for (const auto& [id, group] : facts.groups)
    for (const auto& [partition, position] : group.positions) {
      const auto standstill = standstill_of(facts, group, partition, position);
      if (!standstill) continue;
      const UnreadRecord& record = *position.next;
      const bool has_stayed = standstill->comebacks == 0 && standstill->exceeded_poll_interval_ms == 0;
      Finding& finding = findings.emplace_back(Finding{
          .severity = has_stayed ? Severity::warning : Severity::critical,
          .pitfall = "poison record",
          .subject = {.topic = partition.topic, .partition = partition.partition, .group = id},
          .summary = fmt::format("Group {} has been stuck at offset {} of {} for at least {}", id, position.committed,
                                 text_of(partition), duration_text(facts.now_ms - standstill->since_ms))});
      finding.evidence.push_back(fmt::format(
          "The record at offset {}: {}, {}, key {}, value {}", record.offset, instant_text(record.timestamp_ms),
          size_text(static_cast<uint64_t>(record.size_bytes)), quoted(record.key), quoted(record.value_start, 200)));
      finding.evidence.push_back(
          fmt::format("Lag: {}", counted(static_cast<size_t>(facts.find(partition)->end - record.offset), "record")));
      finding.cure = {
          "Check the consumer's log. If it polls records in batches, the cause may be one of the following records",
          "Have the consumer send unprocessable records to a dead-letter topic and continue",
          fmt::format("To skip the record, stop the group, then: moldau group seek {} --topic {}:{} --to-offset {}", id,
                      partition.topic, partition.partition, record.offset + 1)};
      if (has_stayed) {
        finding.evidence.emplace_back(
            "The consumer is still in the group: it is processing slowly or retrying the record");
        finding.cure.front() = "Check the consumer's log. If it is running a long task, no action is needed";
      } else if (standstill->exceeded_poll_interval_ms > 0) {
        finding.evidence.push_back(
            fmt::format("Each attempt exceeds max.poll.interval.ms ({}), and another member then starts over",
                        duration_text(standstill->exceeded_poll_interval_ms)));
        finding.cure.front() =
            "Raise max.poll.interval.ms above the longest processing time per poll, or lower max.poll.records";
      } else {
        finding.evidence.push_back(fmt::format("Members have rejoined {} times since then, which suggests a crash loop",
                                               standstill->comebacks));
      }
    }
  return findings;
}

}  // namespace moldau::doctor
