#include "groups/share/share_assignor.h"

#include <algorithm>
#include <set>

namespace moldau::groups {
namespace {

using AssignablePartition = std::pair<Uuid, int32_t>;  // topic id and partition index

// Distributes a set of partitions among members that subscribe to all of them.
class PartitionPool {
 public:
  PartitionPool(std::vector<AssignablePartition> pool_partitions, std::vector<size_t> members)
      : partitions_(std::move(pool_partitions)), members_(std::move(members)) {
    if (partitions_.empty() || members_.empty()) return;
    members_per_partition_ = (members_.size() + partitions_.size() - 1) / partitions_.size();
    const size_t total = members_per_partition_ * partitions_.size();
    min_quota_ = total / members_.size();
    extra_partitions_ = total % members_.size();
  }

  void distribute(const std::vector<SubscribedMember>& all_members,
                  std::vector<std::set<AssignablePartition>>& result) {
    if (members_per_partition_ == 0) return;
    std::map<AssignablePartition, size_t> member_counts;
    std::map<size_t, std::set<AssignablePartition>> assigned;
    const auto has_capacity = [&](size_t member) {
      const size_t count = assigned[member].size();
      return count < min_quota_ || (count == min_quota_ && extra_partitions_ > 0);
    };
    const auto assign = [&](size_t member, const AssignablePartition& partition) {
      if (assigned[member].size() == min_quota_) --extra_partitions_;
      assigned[member].insert(partition);
      ++member_counts[partition];
    };
    // Keep current assignments where balance allows.
    for (const size_t member : members_)
      for (const AssignablePartition& partition : partitions_)
        if (contains(*all_members[member].current, partition) && member_counts[partition] < members_per_partition_ &&
            has_capacity(member))
          assign(member, partition);
    // Assign the remainder to the least loaded members.
    for (const AssignablePartition& partition : partitions_) {
      while (member_counts[partition] < members_per_partition_) {
        const size_t* least_loaded = nullptr;
        for (const size_t& member : members_)
          if (has_capacity(member) && !assigned[member].contains(partition) &&
              (least_loaded == nullptr || assigned[member].size() < assigned[*least_loaded].size()))
            least_loaded = &member;
        if (least_loaded == nullptr) break;
        assign(*least_loaded, partition);
      }
    }
    for (const auto& [member, partitions] : assigned) result[member].insert(partitions.begin(), partitions.end());
  }

 private:
  static bool contains(const Partitions& partitions, const AssignablePartition& partition) {
    const auto topic = partitions.find(partition.first);
    return topic != partitions.end() && std::ranges::binary_search(topic->second, partition.second);
  }

  std::vector<AssignablePartition> partitions_;
  std::vector<size_t> members_;
  size_t members_per_partition_ = 0;
  size_t min_quota_ = 0;         // minimum partitions per member
  size_t extra_partitions_ = 0;  // number of members that get one extra partition
};

}  // namespace

std::vector<PartitionsPtr> assign_share_partitions(const std::vector<SubscribedMember>& members,
                                                   const Partitions& partitions) {
  // Topics with the same subscribers are assigned together, so that a member does not need a partition of every topic.
  std::map<std::vector<size_t>, std::vector<AssignablePartition>> pools;
  for (const auto& [topic, indexes] : partitions) {
    std::vector<size_t> subscribers;
    for (size_t i = 0; i < members.size(); ++i)
      if (std::ranges::binary_search(*members[i].topics, topic)) subscribers.push_back(i);
    for (const int32_t index : indexes) pools[subscribers].emplace_back(topic, index);
  }
  std::vector<std::set<AssignablePartition>> assigned(members.size());
  for (const auto& [subscribers, pool_partitions] : pools)
    PartitionPool(pool_partitions, subscribers).distribute(members, assigned);
  std::vector<PartitionsPtr> result;
  for (size_t i = 0; i < members.size(); ++i) {
    Partitions assignment;
    for (const auto& [topic, index] : assigned[i]) assignment[topic].push_back(index);
    result.push_back(assignment == *members[i].current ? members[i].current
                                                       : std::make_shared<const Partitions>(std::move(assignment)));
  }
  return result;
}

}  // namespace moldau::groups
