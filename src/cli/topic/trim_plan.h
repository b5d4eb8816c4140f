// Works out what `moldau topic trim` would delete, and whom that affects. Changes nothing.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/offsets.h"
#include "client/record_counts.h"
#include "tooling/partition_list.h"

namespace moldau::cli {

// If neither field is set, everything is deleted.
struct TrimTarget {
  std::optional<int64_t> offset;   // the first offset to keep
  std::optional<int64_t> time_ms;  // keep the first record at or after this Unix time, and all that follow it
};

struct PartitionTrim {
  client::TopicPartition partition;
  int64_t start = 0;
  int64_t new_start = 0;  // between `start` and `end`
  int64_t end = 0;
  int64_t stable_end = 0;  // the first offset of the oldest open transaction; at least `end` if there is none

  client::RecordTotal deleted{};

  [[nodiscard]] bool is_empty() const { return new_start == start; }
};

struct TrimPlan {
  std::vector<PartitionTrim> partitions;  // sorted
  bool is_compacted = false;              // cleanup.policy is compact,delete
};

struct UnreadRecords {
  std::string group;
  int64_t count = 0;  // records to be deleted at or after the group's committed offsets
};

// Fails for an internal topic, a topic that is only compacted, and an offset past the end of a partition.
[[nodiscard]] client::task<client::client_result<TrimPlan>> plan_trim(client::Cluster& cluster,
                                                                      tooling::PartitionList source, TrimTarget target);

// Returns the groups that would lose unread records, the largest loss first. Sees only the groups that the caller may
// describe, and only partitions for which they have committed an offset.
[[nodiscard]] client::task<client::client_result<std::vector<UnreadRecords>>> find_unread_records(
    client::Cluster& cluster, const TrimPlan& plan);

}  // namespace moldau::cli
