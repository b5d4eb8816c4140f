// A record that a group cannot get past.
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
          .summary = fmt::format("Group {} has stood still at offset {} of {} for at least {}", id, position.committed,
                                 text_of(partition), duration_text(facts.now_ms - standstill->since_ms))});
      finding.evidence.push_back(fmt::format(
          "The record at offset {}: {}, {}, key {}, value {}", record.offset, instant_text(record.timestamp_ms),
          size_text(static_cast<uint64_t>(record.size_bytes)), quoted(record.key), quoted(record.value_start, 200)));
      finding.evidence.push_back(fmt::format(
          "Waiting: {}", counted(static_cast<size_t>(facts.find(partition)->end - record.offset), "record")));
      finding.cure = {
          "See the client's log. If it polls several records at once, the culprit may be one of the next",
          "Have the client send what it cannot process to a topic for failed records, and go on",
          fmt::format("To skip the record, stop the group, then: moldau group seek {} --topic {}:{} --to-offset {}", id,
                      partition.topic, partition.partition, record.offset + 1)};
      if (has_stayed) {
        finding.evidence.emplace_back("Its member has stayed: it works that long, or tries the record again and again");
        finding.cure.front() = "See the client's log. If it works on something long, all is well";
      } else if (standstill->exceeded_poll_interval_ms > 0) {
        finding.evidence.push_back(fmt::format(
            "Each time, a member works on it for longer than max.poll.interval.ms ({}), and another begins anew",
            duration_text(standstill->exceeded_poll_interval_ms)));
        finding.cure.front() = "Set max.poll.interval.ms above the longest time for a poll, or lower max.poll.records";
      } else {
        finding.evidence.push_back(
            fmt::format("Its members came back {} times since, as if they crashed there", standstill->comebacks));
      }
    }
  return findings;
}

}  // namespace moldau::doctor
