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
  uint64_t local_bytes = 0;
  int64_t newest_object_ms = -1;  // -1 if the store has nothing of it
  int64_t aborted_transactions = 0;
  bool is_backed_up = true;
  bool is_damaged = false;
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
  std::string cluster_id;
  std::string former_cluster_id;  // empty if the store has no owner
  int64_t snapshot_ms = -1;       // when the metadata was written; -1 without a snapshot
  std::map<std::string, RestoredTopicReport> topics;
  std::vector<LoweredOffset> lowered_offsets;
  std::vector<std::string> damage;  // what is missing or damaged in the store
  std::vector<std::string> notes;   // what else differs from the lost cluster
  std::vector<std::string> steps;   // what to set again
};

}  // namespace moldau::tiers
