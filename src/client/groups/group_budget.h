// GroupBudget: limits the memory used by the group descriptions that one call returns. A response contains each topic
// name or member id once, but a description repeats those strings for each partition, so a few kilobytes of metadata
// from any group member could expand to gigabytes.
//
// A single group may use only one eighth of the budget, because displaying a group copies the names again. Groups must
// be charged one at a time, each ending with a call to finish().
#pragma once

#include <span>

#include "client/groups/groups.h"

namespace moldau::client {

class GroupBudget {
 public:
  explicit GroupBudget(size_t total_bytes = SIZE_MAX)
      : remaining_bytes_(total_bytes), group_max_bytes_(total_bytes / 8) {}
  explicit GroupBudget(const Cluster& cluster) : GroupBudget(cluster.options().max_group_description_bytes) {}

  // The bytes still available to the current group.
  [[nodiscard]] size_t free_bytes() const;
  // Charges the current group for `count` entries with `string_bytes` of strings each. Returns false once the budget is
  // exceeded.
  bool charge(size_t count, size_t string_bytes);
  // Adds the partitions only if they fit in the budget.
  void add(std::vector<TopicPartition>& to, const std::string& topic, std::span<const int32_t> partitions);

  // Ends the accounting for the current group. If the group exceeded the budget, clears its members or offsets and
  // returns MESSAGE_TOO_LARGE.
  [[nodiscard]] std::optional<Error> finish(GroupDescription& group);
  [[nodiscard]] std::optional<Error> finish(const std::string& group_id, std::vector<CommittedOffset>& offsets);

 private:
  std::optional<Error> finish(const std::string& group_id);

  size_t remaining_bytes_;
  size_t group_max_bytes_;
  size_t group_bytes_ = 0;
  bool is_exceeded_ = false;
};

}  // namespace moldau::client
