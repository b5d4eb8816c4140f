#include <algorithm>

#include "checker/observed_log.h"

namespace moldau::sim {

namespace {

// Sorts by the given time field. All pointers must point into the same vector, whose order breaks ties.
template <class T>
void sort_by(std::vector<const T*>& pointers, int64_t T::* time) {
  std::ranges::sort(pointers,
                    [time](const T* a, const T* b) { return a->*time != b->*time ? a->*time < b->*time : a < b; });
}

// Returns the operations of each process, ordered by start time.
std::map<int, std::vector<const Operation*>> by_process(const History& history) {
  std::map<int, std::vector<const Operation*>> processes;
  for (const Operation& operation : history.operations) processes[operation.process].push_back(&operation);
  for (auto& [process, operations] : processes) sort_by(operations, &Operation::invoked_us);
  return processes;
}

void check_consecutive_reads(const ObservedLogs& observed, const Partition& partition, int64_t from, int64_t to,
                             int process, Anomaly backwards, Anomaly skipped, Findings& findings) {
  findings.look_for(backwards, skipped);
  if (to <= from) {
    findings.add(backwards, "process {} read {} offset {} and then {}", process, partition, from, to);
  } else if (const int count = observed.values_between(partition, from, to)) {
    findings.add(skipped, "process {} read {} offset {} and then {}, skipping {} values", process, partition, from, to,
                 count);
  }
}

// Returns the offset of `sent`, from its acknowledgement or from a read.
std::optional<int64_t> offset_of(const ObservedLogs& observed, const SentRecord& sent) {
  if (sent.offset) return sent.offset;
  const auto location = observed.location.find(sent.value);
  if (location == observed.location.end() || location->second.first != sent.partition) return std::nullopt;
  return location->second.second;
}

}  // namespace

void check_polls(const History& history, const ObservedLogs& observed, Findings& findings) {
  for (const auto& [process, operations] : by_process(history)) {
    std::map<Partition, int64_t> last_offsets;  // last offset read by this process
    for (const Operation* operation : operations) {
      std::map<Partition, int64_t> in_this_poll;
      for (const Partition& partition : operation->repositioned) last_offsets.erase(partition);
      for (const ConsumedRecord& read : operation->read) {
        if (const auto before = in_this_poll.find(read.partition); before != in_this_poll.end())
          check_consecutive_reads(observed, read.partition, before->second, read.offset, process,
                                  Anomaly::backwards_in_poll, Anomaly::skipped_in_poll, findings);
        else if (const auto earlier = last_offsets.find(read.partition); earlier != last_offsets.end())
          check_consecutive_reads(observed, read.partition, earlier->second, read.offset, process,
                                  Anomaly::backwards_between_polls, Anomaly::skipped_between_polls, findings);
        in_this_poll[read.partition] = read.offset;
      }
      for (const auto& [partition, offset] : in_this_poll) last_offsets[partition] = offset;
    }
  }
  for (const History::FinalRead& final_read : history.final_reads)
    for (size_t i = 1; i < final_read.read.size(); ++i)
      check_consecutive_reads(observed, final_read.partition, final_read.read[i - 1].offset, final_read.read[i].offset,
                              -1, Anomaly::backwards_in_poll, Anomaly::skipped_in_poll, findings);
}

void check_order(const History& history, const ObservedLogs& observed, Findings& findings) {
  for (const auto& [process, operations] : by_process(history)) {
    std::map<Partition, int64_t> last_offsets;
    for (const Operation* operation : operations) {
      if (operation->outcome == Outcome::fail) continue;
      for (const SentRecord& sent : operation->sent) {
        const std::optional<int64_t> offset = offset_of(observed, sent);
        if (!offset) continue;
        const auto [before, is_first] = last_offsets.try_emplace(sent.partition, *offset);
        if (is_first) continue;
        findings.look_for(Anomaly::reordered_send);
        if (*offset <= before->second)
          findings.add(Anomaly::reordered_send, "process {} sent value {} to {} offset {} after one at {}", process,
                       sent.value, sent.partition, *offset, before->second);
        before->second = *offset;
      }
    }
  }

  // Linearizability: a write that starts after another one has ended must get a higher offset.
  struct AckedWrite {
    int64_t invoked_us;
    int64_t completed_us;
    int64_t offset;
    Value value;
  };
  std::map<Partition, std::vector<AckedWrite>> writes_by_partition;
  for (const Operation& operation : history.operations) {
    if (operation.outcome != Outcome::ok) continue;
    for (const SentRecord& sent : operation.sent)
      if (sent.offset)
        writes_by_partition[sent.partition].push_back(
            {operation.invoked_us, operation.completed_us, *sent.offset, sent.value});
  }
  for (auto& [partition, writes] : writes_by_partition) {
    std::vector<const AckedWrite*> by_end;
    for (const AckedWrite& write : writes) by_end.push_back(&write);
    sort_by(by_end, &AckedWrite::completed_us);
    std::vector<const AckedWrite*> by_start = by_end;
    sort_by(by_start, &AckedWrite::invoked_us);
    const AckedWrite* highest = nullptr;  // highest-offset write that completed before the current write started
    size_t completed_count = 0;
    for (const AckedWrite* write : by_start) {
      for (; completed_count < by_end.size() && by_end[completed_count]->completed_us < write->invoked_us;
           ++completed_count)
        if (highest == nullptr || by_end[completed_count]->offset > highest->offset) highest = by_end[completed_count];
      if (highest != nullptr) findings.look_for(Anomaly::real_time_order_violation);
      if (highest != nullptr && write->offset < highest->offset)
        findings.add(Anomaly::real_time_order_violation,
                     "{}: value {} started at {} us and got offset {}, but value {} had ended at {} us with offset {}",
                     partition, write->value, write->invoked_us, write->offset, highest->value, highest->completed_us,
                     highest->offset);
    }
  }
}

void check_watermarks(const History& history, Findings& findings) {
  std::map<std::pair<Partition, int64_t>, std::vector<const Watermarks*>> observations;  // by partition and replica
  for (const Watermarks& watermarks : history.watermarks)
    observations[{watermarks.partition, watermarks.replica_incarnation}].push_back(&watermarks);
  for (auto& [location, by_end] : observations) {
    const Partition& partition = location.first;
    sort_by(by_end, &Watermarks::completed_us);
    std::vector<const Watermarks*> by_start = by_end;
    sort_by(by_start, &Watermarks::invoked_us);
    int64_t high_watermark = -1;
    int64_t last_stable_offset = -1;
    size_t completed_count = 0;
    for (const Watermarks* current : by_start) {
      findings.look_for(Anomaly::invalid_last_stable_offset);
      if (history.has_transactions ? current->last_stable_offset > current->high_watermark
                                   : current->last_stable_offset != current->high_watermark)
        findings.add(Anomaly::invalid_last_stable_offset, "{}: last stable offset {} with high watermark {} at {} us",
                     partition, current->last_stable_offset, current->high_watermark, current->completed_us);
      for (; completed_count < by_end.size() && by_end[completed_count]->completed_us < current->invoked_us;
           ++completed_count) {
        high_watermark = std::max(high_watermark, by_end[completed_count]->high_watermark);
        if (by_end[completed_count]->last_stable_offset > by_end[completed_count]->log_start_offset)
          last_stable_offset = std::max(last_stable_offset, by_end[completed_count]->last_stable_offset);
      }
      if (high_watermark >= 0) findings.look_for(Anomaly::watermark_regression);
      if (current->high_watermark < high_watermark)
        findings.add(Anomaly::watermark_regression, "{}: high watermark {} at {} us after {}", partition,
                     current->high_watermark, current->completed_us, high_watermark);
      if (current->last_stable_offset < last_stable_offset)
        findings.add(Anomaly::watermark_regression, "{}: last stable offset {} at {} us after {}", partition,
                     current->last_stable_offset, current->completed_us, last_stable_offset);
    }
  }
}

}  // namespace moldau::sim
