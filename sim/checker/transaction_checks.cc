// Checks that transactions are atomic, and that transactional processors handle each record exactly once.
#include <algorithm>

#include "checker/observed_log.h"

namespace moldau::sim {

namespace {

// A final read as a set of values.
struct FinalLog {
  int64_t log_start_offset = 0;
  std::set<Value> values;
};

std::map<Partition, FinalLog> final_logs(const History& history) {
  std::map<Partition, FinalLog> logs;
  for (const History::FinalRead& log : history.final_reads) {
    FinalLog& final_log = logs[log.partition];
    final_log.log_start_offset = log.log_start_offset;
    for (const ConsumedRecord& read : log.read) final_log.values.insert(read.value);
  }
  return logs;
}

}  // namespace

void check_transactions(const History& history, const ObservedLogs& observed, Findings& findings) {
  const std::map<Partition, FinalLog> logs = final_logs(history);
  for (const Operation& operation : history.operations) {
    if (operation.sent.size() < 2 || operation.outcome == Outcome::fail) continue;
    const SentRecord* visible = nullptr;
    const SentRecord* missing = nullptr;
    for (const SentRecord& sent : operation.sent) {
      const auto log = logs.find(sent.partition);
      if (log == logs.end()) continue;
      const auto location = observed.location.find(sent.value);
      const int64_t start = log->second.log_start_offset;
      const bool may_be_removed = start > 0 && sent.offset.value_or(0) < start;
      if (log->second.values.contains(sent.value) || location != observed.location.end())
        visible = &sent;
      else if (!may_be_removed)
        missing = &sent;
    }
    if (visible != nullptr) findings.look_for(Anomaly::torn_transaction);
    if (visible != nullptr && missing != nullptr)
      findings.add(Anomaly::torn_transaction,
                   "process {} sent value {} to {}, which is visible, and {} to {}, which is not", operation.process,
                   visible->value, visible->partition, missing->value, missing->partition);
  }
}

void check_processing(const History& history, Findings& findings) {
  const std::map<Partition, FinalLog> logs = final_logs(history);
  std::map<std::string, std::map<Value, Value>> outputs;  // group -> input value -> visible output value
  for (const Operation& operation : history.operations)
    for (const SentRecord& sent : operation.sent) {
      if (!sent.source) continue;
      std::map<Value, Value>& group_outputs = outputs[operation.group];
      const auto log = logs.find(sent.partition);
      if (log == logs.end() || !log->second.values.contains(sent.value)) continue;
      const auto [first, is_new] = group_outputs.try_emplace(*sent.source, sent.value);
      findings.look_for(Anomaly::processed_twice);
      if (!is_new)
        findings.add(Anomaly::processed_twice, "group {} derived both {} and {} from value {}", operation.group,
                     first->second, sent.value, *sent.source);
    }

  std::map<Partition, int64_t> max_log_start_offsets;
  for (const LogStart& observation : history.log_starts) {
    int64_t& log_start = max_log_start_offsets[observation.partition];
    log_start = std::max(log_start, observation.offset);
  }
  std::map<std::pair<std::string, Partition>, int64_t> positions;  // highest committed offset observed
  for (const CommittedOffset& observation : history.fetched_offsets) {
    int64_t& position = positions[{observation.group, observation.partition}];
    position = std::max(position, observation.offset);
  }
  for (const auto& [group, group_outputs] : outputs)
    for (const History::FinalRead& log : history.final_reads) {
      const auto position = positions.find({group, log.partition});
      if (position == positions.end()) continue;
      findings.look_for(Anomaly::never_processed);
      for (const ConsumedRecord& read : log.read)
        if (read.offset >= max_log_start_offsets[log.partition] && read.offset < position->second &&
            !group_outputs.contains(read.value))
          findings.add(Anomaly::never_processed,
                       "group {} committed offset {} of {}, but never processed value {} at offset {}", group,
                       position->second, log.partition, read.value, read.offset);
    }
}

}  // namespace moldau::sim
