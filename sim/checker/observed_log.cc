#include "checker/observed_log.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace moldau::sim {

namespace {
void record_value(ObservedLogs& observed, const Partition& partition, int64_t offset, Value value) {
  observed.logs[partition].values_at[offset].insert(value);
  const std::pair<Partition, int64_t> current{partition, offset};
  const auto [location, is_new] = observed.location.try_emplace(value, current);
  if (!is_new && current < location->second) location->second = current;
}
}  // namespace

ObservedLogs observe(const History& history) {
  ObservedLogs observed;
  const auto record_read = [&](const ConsumedRecord& read) {
    record_value(observed, read.partition, read.offset, read.value);
    observed.logs[read.partition].read.insert(read.value);
  };
  for (const Operation& operation : history.operations) {
    for (const ConsumedRecord& read : operation.read) record_read(read);
    for (const SentRecord& sent : operation.sent) {
      observed.writer[sent.value] = &operation;
      if (operation.outcome == Outcome::ok && sent.offset)
        record_value(observed, sent.partition, *sent.offset, sent.value);
    }
  }
  for (const History::FinalRead& final_read : history.final_reads)
    for (const ConsumedRecord& read : final_read.read) record_read(read);
  return observed;
}

int ObservedLogs::values_between(const Partition& partition, int64_t low, int64_t high) const {
  const auto log = logs.find(partition);
  if (log == logs.end()) return 0;
  int count = 0;
  for (auto it = log->second.values_at.upper_bound(low); it != log->second.values_at.end() && it->first < high; ++it)
    ++count;
  return count;
}

void check_log(const History& history, const ObservedLogs& observed, Findings& findings) {
  std::map<Value, int> occurrences;
  for (const auto& [partition, log] : observed.logs) {
    const auto is_retry_after_full_truncation = [&](Value value, int64_t offset) {
      const auto& [original_partition, original_offset] = observed.location.at(value);
      return original_partition == partition &&
             std::ranges::any_of(history.appends_after_full_truncation, [&](const auto& append) {
               return append.partition == partition && original_offset < append.start_offset &&
                      append.first_offset <= offset && offset <= append.last_offset;
             });
    };
    for (const auto& [offset, values] : log.values_at) {
      findings.look_for(Anomaly::inconsistent_offset, Anomaly::duplicate);
      if (values.size() > 1)
        findings.add(Anomaly::inconsistent_offset, "{} offset {} holds {}", partition, offset,
                     fmt::join(values, " and "));
      for (const Value value : values)
        if (const int copies = ++occurrences[value];
            copies > 2 || (copies == 2 && !is_retry_after_full_truncation(value, offset)))
          findings.add(Anomaly::duplicate, "value {} at offset {} is also at {} offset {}", value,
                       observed.location.at(value).second, partition, offset);
      for (const Value value : values) {
        const auto writer = observed.writer.find(value);
        if (writer != observed.writer.end() && writer->second->outcome == Outcome::fail && log.read.contains(value))
          findings.add(Anomaly::aborted_read,
                       "value {} at {} offset {} was read, but its write, by process {} from {} to {} us, had failed",
                       value, partition, offset, writer->second->process, writer->second->invoked_us,
                       writer->second->completed_us);
      }
    }
  }
  // Every value that was acknowledged or read must be present in the final read.
  for (const History::FinalRead& final_read : history.final_reads) {
    std::set<Value> present;
    for (const ConsumedRecord& read : final_read.read) present.insert(read.value);
    for (const Operation& operation : history.operations) {
      if (!operation.sent.empty() && operation.outcome == Outcome::ok) findings.look_for(Anomaly::lost_write);
      if (operation.outcome == Outcome::fail) continue;
      for (const SentRecord& sent : operation.sent) {
        if (sent.partition != final_read.partition || present.contains(sent.value)) continue;
        const auto location = observed.location.find(sent.value);
        const bool was_seen =
            location != observed.location.end() && observed.logs.at(location->second.first).read.contains(sent.value);
        if (operation.outcome == Outcome::info && !was_seen) continue;
        if (location != observed.location.end() && location->second.second < final_read.log_start_offset) continue;
        findings.add(Anomaly::lost_write, "value {} of process {}, {} at {} us, is missing in {}", sent.value,
                     operation.process, was_seen ? "read by a consumer" : "acknowledged", operation.completed_us,
                     sent.partition);
      }
    }
  }
  for (const auto& [value, writer] : observed.writer)
    if (writer->outcome == Outcome::fail) findings.look_for(Anomaly::aborted_read);
}

}  // namespace moldau::sim
