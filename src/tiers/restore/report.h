// What a restore brought back, and what it could not. Plain data.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace moldau::tiers {

struct RestoredTopicReport {
  int32_t partitions = 0;
  int64_t offsets = 0;  // from the log start offsets to the log end offsets
  uint64_t remote_bytes = 0;
  uint64_t local_bytes = 0;  // of one replica
  bool is_backed_up = true;
};

struct LoweredOffset {
  std::string group;
  std::string topic;
  int32_t partition = 0;
  int64_t from = 0;
  int64_t to = 0;
  friend auto operator<=>(const LoweredOffset&, const LoweredOffset&) = default;
};

struct RestoreReport {
  enum class Outcome : uint8_t {
    restored,  // or would be, in a dry run
    stopped_by_losses,
    stopped_by_differences,
    not_needed,
  };
  Outcome outcome = Outcome::restored;
  std::string cluster_id;
  std::string former_cluster_id;  // empty if the store has no owner
  int64_t point_ms = -1;          // -1 without a restore point
  std::map<std::string, RestoredTopicReport> topics;
  std::vector<LoweredOffset> lowered_offsets;
  std::vector<std::string> losses;       // what the point lacks, and what is missing or damaged in the store
  std::vector<std::string> differences;  // how the cluster will behave differently
  std::vector<std::string> notes;
  std::vector<std::string> steps;  // what to do next
};

}  // namespace moldau::tiers
