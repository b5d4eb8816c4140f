// Checks timestamp lookups, and time- and size-based retention.
#include <algorithm>

#include "checker/observed_log.h"

namespace moldau::sim {

namespace {

int64_t deleted_before(const History& history, const Partition& partition) {
  const auto found = history.deleted_before.find(partition);
  return found == history.deleted_before.end() ? 0 : found->second;
}

// True if retention may have removed the record before the lookup. It may still be in the final read, because a power
// loss can bring removed records back.
bool may_have_been_deleted(const History& history, const ConsumedRecord& read, const TimeLookup& lookup) {
  return history.retention_bytes >= 0 || read.offset < deleted_before(history, lookup.partition) ||
         (history.retention_ms >= 0 && read.timestamp_ms + history.retention_ms < lookup.wall_clock_ms);
}

}  // namespace

void check_lookups(const History& history, const ObservedLogs& observed, Findings& findings) {
  std::map<Partition, const History::FinalRead*> logs;
  for (const History::FinalRead& log : history.final_reads) logs[log.partition] = &log;
  for (const TimeLookup& lookup : history.lookups) {
    const auto log = logs.find(lookup.partition);
    if (log == logs.end()) continue;
    const std::vector<ConsumedRecord>& reads = log->second->read;
    const auto matches = [&](const ConsumedRecord& read) { return read.timestamp_ms >= lookup.timestamp_ms; };
    const auto first = std::ranges::find_if(reads, matches);
    findings.look_for(Anomaly::wrong_timestamp_lookup);
    if (lookup.found_offset < 0) {
      // "No record" is correct unless a matching record was acknowledged before the request.
      const auto writer = first != reads.end() ? observed.writer.find(first->value) : observed.writer.end();
      if (writer != observed.writer.end() && writer->second->outcome == Outcome::ok &&
          writer->second->completed_us < lookup.invoked_us - history.max_staleness_us)
        findings.add(Anomaly::wrong_timestamp_lookup,
                     "{}: found no record at or after {} ms at {} us, but offset {} has {} ms", lookup.partition,
                     lookup.timestamp_ms, lookup.completed_us, first->offset, first->timestamp_ms);
    } else if (lookup.found_offset >= log->second->log_start_offset) {
      const auto found = std::find_if(first, reads.end(), [&](const ConsumedRecord& read) {
        return matches(read) && (read.offset >= lookup.found_offset || !may_have_been_deleted(history, read, lookup));
      });
      if (found == reads.end() || found->offset != lookup.found_offset)
        findings.add(Anomaly::wrong_timestamp_lookup,
                     "{}: found offset {} for {} ms at {} us, but the first match is {}", lookup.partition,
                     lookup.found_offset, lookup.timestamp_ms, lookup.completed_us,
                     found != reads.end() ? found->offset : -1);
    }
  }
}

void check_retention(const History& history, const ObservedLogs& observed, Findings& findings) {
  const bool is_retention_disabled = history.retention_ms < 0 && history.retention_bytes < 0;
  std::map<Partition, std::map<int64_t, int64_t>> max_timestamps_ms;  // offset -> highest timestamp up to that offset
  for (const auto& [value, writer] : observed.writer) {
    const auto location = observed.location.find(value);
    if (location == observed.location.end()) continue;
    for (const SentRecord& sent : writer->sent)
      if (sent.value == value && sent.timestamp_ms >= 0)
        max_timestamps_ms[location->second.first][location->second.second] = sent.timestamp_ms;
  }
  for (auto& [partition, times] : max_timestamps_ms) {
    int64_t newest = -1;
    for (auto& [offset, time] : times) newest = time = std::max(newest, time);
  }
  for (const LogStart& observation : history.log_starts) {
    if (observation.offset <= deleted_before(history, observation.partition)) continue;
    findings.look_for(Anomaly::removed_too_early);
    if (is_retention_disabled) {
      findings.add(Anomaly::removed_too_early, "{}: the log starts at offset {} at {} us, although retention is off",
                   observation.partition, observation.offset, observation.completed_us);
    } else if (history.retention_ms >= 0) {
      const std::map<int64_t, int64_t>& times = max_timestamps_ms[observation.partition];
      const auto after = times.lower_bound(observation.offset);
      if (after == times.begin() || std::prev(after)->second + history.retention_ms < observation.wall_clock_ms)
        continue;
      findings.add(Anomaly::removed_too_early,
                   "{}: the log starts at offset {} at {} ms, past a record with timestamp {} ms",
                   observation.partition, observation.offset, observation.wall_clock_ms, std::prev(after)->second);
    }
  }
  for (const History::FinalRead& log : history.final_reads)
    if (history.retention_bytes >= 0 && log.log_start_offset > 0 && log.size_bytes >= 0 &&
        log.size_bytes < history.retention_bytes)
      findings.add(Anomaly::removed_too_early, "{}: retention left {} bytes instead of {}; the log starts at offset {}",
                   log.partition, log.size_bytes, history.retention_bytes, log.log_start_offset);
}

}  // namespace moldau::sim
