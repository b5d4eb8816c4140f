#include "groups/share_assignor.h"

#include <algorithm>
#include <set>

namespace moldau::groups {
namespace {

using Slot = std::pair<Uuid, int32_t>;  // topic id and partition index

// Distributes a set of partitions among members that subscribe to all of them.
class Pool {
 public:
  Pool(std::vector<Slot> slots, std::vector<size_t> members) : slots_(std::move(slots)), members_(std::move(members)) {
    if (slots_.empty() || members_.empty()) return;
    shares_ = (members_.size() + slots_.size() - 1) / slots_.size();
    const size_t total = shares_ * slots_.size();
    least_ = total / members_.size();
    extra_ = total % members_.size();
  }

  void divide(const std::vector<SubscribedMember>& all, std::vector<std::set<Slot>>& result) {
    if (shares_ == 0) return;
    std::map<Slot, size_t> holders;
    std::map<size_t, std::set<Slot>> held;
    const auto may_take = [&](size_t member) {
      const size_t count = held[member].size();
      return count < least_ || (count == least_ && extra_ > 0);
    };
    const auto give = [&](size_t member, const Slot& slot) {
      if (held[member].size() == least_) --extra_;
      held[member].insert(slot);
      ++holders[slot];
    };
    // Keep current assignments where balance allows.
    for (const size_t member : members_)
      for (const Slot& slot : slots_)
        if (has(*all[member].current, slot) && holders[slot] < shares_ && may_take(member)) give(member, slot);
    // Assign the remainder to the least loaded members.
    for (const Slot& slot : slots_) {
      while (holders[slot] < shares_) {
        const size_t* poorest = nullptr;
        for (const size_t& member : members_)
          if (may_take(member) && !held[member].contains(slot) &&
              (poorest == nullptr || held[member].size() < held[*poorest].size()))
            poorest = &member;
        if (poorest == nullptr) break;
        give(*poorest, slot);
      }
    }
    for (const auto& [member, partitions] : held) result[member].insert(partitions.begin(), partitions.end());
  }

 private:
  static bool has(const Partitions& partitions, const Slot& slot) {
    const auto topic = partitions.find(slot.first);
    return topic != partitions.end() && std::ranges::binary_search(topic->second, slot.second);
  }

  std::vector<Slot> slots_;
  std::vector<size_t> members_;
  size_t shares_ = 0;  // members per partition
  size_t least_ = 0;   // minimum partitions per member
  size_t extra_ = 0;   // number of members that get one extra partition
};

}  // namespace

std::vector<PartitionsPtr> assign_shared(const std::vector<SubscribedMember>& members, const Partitions& partitions) {
  // Topics with the same subscribers are assigned together, so that a member does not need a partition of every topic.
  std::map<std::vector<size_t>, std::vector<Slot>> pools;
  for (const auto& [topic, indexes] : partitions) {
    std::vector<size_t> subscribers;
    for (size_t i = 0; i < members.size(); ++i)
      if (std::ranges::binary_search(*members[i].topics, topic)) subscribers.push_back(i);
    for (const int32_t index : indexes) pools[subscribers].emplace_back(topic, index);
  }
  std::vector<std::set<Slot>> assigned(members.size());
  for (const auto& [subscribers, slots] : pools) Pool(slots, subscribers).divide(members, assigned);
  std::vector<PartitionsPtr> result;
  for (size_t i = 0; i < members.size(); ++i) {
    Partitions mine;
    for (const auto& [topic, index] : assigned[i]) mine[topic].push_back(index);
    result.push_back(mine == *members[i].current ? members[i].current
                                                 : std::make_shared<const Partitions>(std::move(mine)));
  }
  return result;
}

}  // namespace moldau::groups
