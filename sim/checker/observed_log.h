// Reconstructs the log of each partition from everything that clients observed.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "checker/findings.h"
#include "checker/history.h"

namespace moldau::sim {

struct ObservedLog {
  // For each offset, the values that were read there or whose produce response returned that offset.
  std::map<int64_t, std::set<Value>> values_at;
  // The values that were read.
  std::set<Value> read;
};

struct ObservedLogs {
  std::map<Partition, ObservedLog> logs;
  // The partition and offset of each value. For a duplicated value, this is the lowest offset.
  std::map<Value, std::pair<Partition, int64_t>> location;
  std::map<Value, const Operation*> writer;

  // Returns the number of values between two offsets, both exclusive.
  [[nodiscard]] int values_between(const Partition& partition, int64_t low, int64_t high) const;
};

// Builds the observed logs from the reads of all operations, including failed operations, and from the acknowledged
// offsets of successful writes.
[[nodiscard]] ObservedLogs observe(const History& history);

void check_log(const History& history, const ObservedLogs& observed, Findings& findings);
void check_polls(const History& history, const ObservedLogs& observed, Findings& findings);
void check_order(const History& history, const ObservedLogs& observed, Findings& findings);
void check_watermarks(const History& history, Findings& findings);
void check_commits(const History& history, Findings& findings);
void check_coverage(const History& history, Findings& findings);
void check_memberships(const History& history, Findings& findings);
void check_lookups(const History& history, const ObservedLogs& observed, Findings& findings);
void check_retention(const History& history, const ObservedLogs& observed, Findings& findings);
void check_transactions(const History& history, const ObservedLogs& observed, Findings& findings);
void check_processing(const History& history, Findings& findings);
void check_share_group(const History& history, Findings& findings);

}  // namespace moldau::sim
