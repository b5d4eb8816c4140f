// GroupBudget: the memory for the groups that one call returns. A response names a topic or a member once, and
// descriptions repeat it for each partition, so a few kilobytes from any member could become gigabytes.
//
// One group may take an eighth, because showing it repeats the names again. Groups are built one after the other.
#pragma once

#include <span>

#include "client/groups.h"

namespace moldau::client {

class GroupBudget {
 public:
  explicit GroupBudget(size_t total_bytes = SIZE_MAX) : left_bytes_(total_bytes), group_max_bytes_(total_bytes / 8) {}
  explicit GroupBudget(const Cluster& cluster) : GroupBudget(cluster.options().groups_max_bytes) {}

  // What the current group may still take.
  [[nodiscard]] size_t free_bytes() const;
  // Charges the current group for `count` entries that each have so much text. False from the first that does not fit.
  bool take(size_t count, size_t text_bytes);
  // Adds nothing unless it fits.
  void add(std::vector<TopicPartition>& to, const std::string& topic, std::span<const int32_t> partitions);

  // These end the current group. If it has not fitted, they clear its members or offsets and return MESSAGE_TOO_LARGE.
  [[nodiscard]] std::optional<Error> finish(GroupDescription& group);
  [[nodiscard]] std::optional<Error> finish(const std::string& group_id, std::vector<CommittedOffset>& offsets);

 private:
  std::optional<Error> finish(const std::string& group_id);

  size_t left_bytes_;
  size_t group_max_bytes_;
  size_t group_bytes_ = 0;
  bool is_exceeded_ = false;
};

}  // namespace moldau::client
