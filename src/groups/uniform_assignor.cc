#include "groups/uniform_assignor.h"

#include <algorithm>
#include <limits>
#include <queue>
#include <set>
#include <utility>

#include "base/mutant.h"
#include "groups/numbered_subscriptions.h"

namespace moldau::groups {
namespace {

using MemberNumber = uint32_t;  // index into AssignorInput::members
constexpr MemberNumber nobody = std::numeric_limits<MemberNumber>::max();

using Load = std::pair<int32_t, MemberNumber>;  // partition count and member

class UniformAssignment {
 public:
  explicit UniformAssignment(const AssignorInput& input);

  void keep_current();
  void assign_free();
  void even_out();
  // Moves partitions back to their previous owners where that does not worsen the balance. Returns false if none moved.
  bool give_back();
  [[nodiscard]] std::vector<Partitions> result() const;

 private:
  struct Member {
    int32_t load = 0;
    std::map<TopicNumber, std::vector<int32_t>> partitions;  // in assignment order
  };

  using Owners = std::vector<std::vector<MemberNumber>>;  // by topic and partition

  [[nodiscard]] Load least_loaded_subscriber(TopicNumber topic) const;
  [[nodiscard]] MemberNumber give_one(MemberNumber giver, int32_t lowest);
  void change_load(MemberNumber member, int32_t change);
  void add(TopicNumber topic, std::size_t partition, MemberNumber member);
  void move(TopicNumber topic, std::size_t partition, MemberNumber to);

  const AssignorInput& input_;
  const NumberedSubscriptions subscriptions_;
  std::vector<std::vector<SubscriptionNumber>> subscriptions_to_;  // by topic
  std::vector<std::set<Load>> loads_;                              // member loads by subscription
  std::vector<int32_t> least_loads_;                               // contiguous cache of each set's minimum
  Owners owners_;
  Owners previous_owners_;  // only owners that are still subscribed
  std::vector<Member> members_;
};

UniformAssignment::UniformAssignment(const AssignorInput& input)
    : input_(input),
      subscriptions_(number_subscriptions(input)),
      subscriptions_to_(subscriptions_.topic_ids.size()),
      loads_(subscriptions_.topics_of.size()),
      members_(input.members.size()) {
  for (SubscriptionNumber i = 0; i < subscriptions_.topics_of.size(); ++i)
    for (const TopicNumber topic : subscriptions_.topics_of[i]) subscriptions_to_[topic].push_back(i);
  for (const int32_t partitions : subscriptions_.partition_counts)
    owners_.emplace_back(static_cast<std::size_t>(partitions), nobody);
  for (MemberNumber i = 0; i < members_.size(); ++i) loads_[subscriptions_.of_member[i]].emplace(0, i);
  for (const std::set<Load>& loads : loads_) least_loads_.push_back(loads.begin()->first);
}

void UniformAssignment::keep_current() {
  const std::vector<Uuid>& ids = subscriptions_.topic_ids;
  for (MemberNumber i = 0; i < members_.size() && !MOLDAU_MUTANT("partitions-dealt-anew"); ++i) {
    for (const auto& [id, partitions] : *input_.members[i].current) {
      if (!std::ranges::binary_search(*input_.members[i].topics, id)) continue;
      const auto topic = static_cast<TopicNumber>(std::ranges::lower_bound(ids, id) - ids.begin());
      for (const int32_t partition : partitions) {
        const auto index = static_cast<std::size_t>(partition);
        if (index < owners_[topic].size() && owners_[topic][index] == nobody) add(topic, index, i);
      }
    }
  }
  previous_owners_ = owners_;
}

void UniformAssignment::assign_free() {
  for (TopicNumber topic = 0; topic < owners_.size(); ++topic) {
    if (subscriptions_to_[topic].empty()) continue;
    for (std::size_t partition = 0; partition < owners_[topic].size(); ++partition)
      if (owners_[topic][partition] == nobody) add(topic, partition, least_loaded_subscriber(topic).second);
  }
}

// Always moves partitions from the most loaded member to the least loaded, to avoid moves that must be undone. A donor
// may then become eligible to receive partitions from others, hence the outer loop.
void UniformAssignment::even_out() {
  for (bool has_moved = true; has_moved;) {
    has_moved = false;
    std::priority_queue<Load> givers;
    for (MemberNumber i = 0; i < members_.size(); ++i) givers.emplace(members_[i].load, i);
    while (!givers.empty()) {
      const auto [load, giver] = givers.top();
      givers.pop();
      if (load != members_[giver].load) continue;  // stale entry; the member was requeued with its new load
      const int32_t lowest = std::ranges::min(least_loads_);
      if (load <= lowest + 1) break;  // this member and all remaining ones are balanced
      const MemberNumber taker = give_one(giver, lowest);
      if (taker == nobody) continue;
      has_moved = true;
      for (const MemberNumber member : {giver, taker}) givers.emplace(members_[member].load, member);
    }
  }
}

// Moves one partition from `donor` to the least loaded eligible member, if that member has at least two fewer
// partitions. Returns the recipient, or `no_member`. `min_load` is the minimum load of all members.
MemberNumber UniformAssignment::give_one(MemberNumber giver, int32_t lowest) {
  Load least{members_[giver].load - 1, 0};
  TopicNumber given = 0;
  for (const auto& [topic, partitions] : members_[giver].partitions) {
    const Load taker = least_loaded_subscriber(topic);
    if (taker >= least) continue;
    least = taker;
    given = topic;
    if (taker.first == lowest) break;
  }
  if (least.first == members_[giver].load - 1) return nobody;
  move(given, static_cast<std::size_t>(members_[giver].partitions.at(given).back()), least.second);
  return least.second;
}

bool UniformAssignment::give_back() {
  bool has_moved = false;
  for (TopicNumber topic = 0; topic < owners_.size(); ++topic) {
    for (std::size_t partition = 0; partition < owners_[topic].size(); ++partition) {
      const MemberNumber previous = previous_owners_[topic][partition];
      if (previous == nobody || members_[owners_[topic][partition]].load <= members_[previous].load) continue;
      move(topic, partition, previous);
      has_moved = true;
    }
  }
  return has_moved;
}

Load UniformAssignment::least_loaded_subscriber(TopicNumber topic) const {
  const auto load_of = [this](SubscriptionNumber subscription) { return least_loads_[subscription]; };
  return *loads_[*std::ranges::min_element(subscriptions_to_[topic], {}, load_of)].begin();
}

void UniformAssignment::change_load(MemberNumber member, int32_t change) {
  const SubscriptionNumber subscription = subscriptions_.of_member[member];
  std::set<Load>& loads = loads_[subscription];
  auto entry = loads.extract({members_[member].load, member});
  entry.value().first = members_[member].load += change;
  loads.insert(std::move(entry));
  least_loads_[subscription] = loads.begin()->first;
}

void UniformAssignment::add(TopicNumber topic, std::size_t partition, MemberNumber member) {
  owners_[topic][partition] = member;
  members_[member].partitions[topic].push_back(static_cast<int32_t>(partition));
  change_load(member, 1);
}

void UniformAssignment::move(TopicNumber topic, std::size_t partition, MemberNumber to) {
  const MemberNumber from = owners_[topic][partition];
  const auto entry = members_[from].partitions.find(topic);
  std::erase(entry->second, static_cast<int32_t>(partition));
  if (entry->second.empty()) members_[from].partitions.erase(entry);
  change_load(from, -1);
  add(topic, partition, to);
}

std::vector<Partitions> UniformAssignment::result() const {
  std::vector<Partitions> result(members_.size());
  for (TopicNumber topic = 0; topic < owners_.size(); ++topic) {
    for (std::size_t partition = 0; partition < owners_[topic].size(); ++partition) {
      const MemberNumber owner = owners_[topic][partition];
      if (owner != nobody) result[owner][subscriptions_.topic_ids[topic]].push_back(static_cast<int32_t>(partition));
    }
  }
  return result;
}

}  // namespace

std::vector<Partitions> assign_uniform(const AssignorInput& input) {
  UniformAssignment assignment(input);
  assignment.keep_current();
  assignment.assign_free();
  do assignment.even_out();
  while (assignment.give_back());
  return assignment.result();
}

}  // namespace moldau::groups
