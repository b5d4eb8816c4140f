#include "groups/assignors/uniform_assignor.h"

#include <algorithm>
#include <limits>
#include <queue>
#include <set>
#include <utility>

#include "groups/assignors/indexed_subscriptions.h"

namespace moldau::groups {
namespace {

using MemberIndex = uint32_t;  // index into AssignorInput::members
constexpr MemberIndex no_member = std::numeric_limits<MemberIndex>::max();

using Load = std::pair<int32_t, MemberIndex>;  // partition count and member

class UniformAssignment {
 public:
  explicit UniformAssignment(const AssignorInput& input);

  void keep_current();
  void assign_unowned();
  void balance();
  // Moves partitions back to their previous owners where that does not worsen the balance. Returns false if none moved.
  bool restore_previous_owners();
  [[nodiscard]] std::vector<Partitions> result() const;

 private:
  struct Member {
    int32_t load = 0;
    std::map<TopicIndex, std::vector<int32_t>> partitions;  // in assignment order
  };

  using Owners = std::vector<std::vector<MemberIndex>>;  // by topic and partition

  [[nodiscard]] Load least_loaded_subscriber(TopicIndex topic) const;
  [[nodiscard]] MemberIndex move_one(MemberIndex donor, int32_t min_load);
  void change_load(MemberIndex member, int32_t change);
  void add(TopicIndex topic, std::size_t partition, MemberIndex member);
  void move(TopicIndex topic, std::size_t partition, MemberIndex to);

  const AssignorInput& input_;
  const IndexedSubscriptions subscriptions_;
  std::vector<std::vector<SubscriptionIndex>> subscriptions_by_topic_;
  std::vector<std::set<Load>> loads_;  // member loads by subscription
  std::vector<int32_t> min_loads_;     // cached minimum of each set in loads_
  Owners owners_;
  Owners previous_owners_;  // only owners that are still subscribed
  std::vector<Member> members_;
};

UniformAssignment::UniformAssignment(const AssignorInput& input)
    : input_(input),
      subscriptions_(index_subscriptions(input)),
      subscriptions_by_topic_(subscriptions_.topic_ids.size()),
      loads_(subscriptions_.topics_by_subscription.size()),
      members_(input.members.size()) {
  for (SubscriptionIndex i = 0; i < subscriptions_.topics_by_subscription.size(); ++i)
    for (const TopicIndex topic : subscriptions_.topics_by_subscription[i]) subscriptions_by_topic_[topic].push_back(i);
  for (const int32_t partitions : subscriptions_.partition_counts)
    owners_.emplace_back(static_cast<std::size_t>(partitions), no_member);
  for (MemberIndex i = 0; i < members_.size(); ++i) loads_[subscriptions_.subscription_by_member[i]].emplace(0, i);
  for (const std::set<Load>& loads : loads_) min_loads_.push_back(loads.begin()->first);
}

void UniformAssignment::keep_current() {
  const std::vector<Uuid>& ids = subscriptions_.topic_ids;
  for (MemberIndex i = 0; i < members_.size(); ++i) {
    for (const auto& [id, partitions] : *input_.members[i].current) {
      if (!std::ranges::binary_search(*input_.members[i].topics, id)) continue;
      const auto topic = static_cast<TopicIndex>(std::ranges::lower_bound(ids, id) - ids.begin());
      for (const int32_t partition : partitions) {
        const auto index = static_cast<std::size_t>(partition);
        if (index < owners_[topic].size() && owners_[topic][index] == no_member) add(topic, index, i);
      }
    }
  }
  previous_owners_ = owners_;
}

void UniformAssignment::assign_unowned() {
  for (TopicIndex topic = 0; topic < owners_.size(); ++topic) {
    if (subscriptions_by_topic_[topic].empty()) continue;
    for (std::size_t partition = 0; partition < owners_[topic].size(); ++partition)
      if (owners_[topic][partition] == no_member) add(topic, partition, least_loaded_subscriber(topic).second);
  }
}

// Always moves partitions from the most loaded member to the least loaded, to avoid moves that must be undone. A member
// that gave up partitions may then become eligible to receive partitions from others, so the outer loop repeats until
// nothing moves.
void UniformAssignment::balance() {
  for (bool has_moved = true; has_moved;) {
    has_moved = false;
    std::priority_queue<Load> donors;
    for (MemberIndex i = 0; i < members_.size(); ++i) donors.emplace(members_[i].load, i);
    while (!donors.empty()) {
      const auto [load, donor] = donors.top();
      donors.pop();
      if (load != members_[donor].load) continue;  // stale entry; the member was requeued with its new load
      const int32_t min_load = std::ranges::min(min_loads_);
      if (load <= min_load + 1) break;  // this member and all remaining ones are balanced
      const MemberIndex recipient = move_one(donor, min_load);
      if (recipient == no_member) continue;
      has_moved = true;
      for (const MemberIndex member : {donor, recipient}) donors.emplace(members_[member].load, member);
    }
  }
}

// Moves one partition from `donor` to the least loaded eligible member, if that member has at least two fewer
// partitions. Returns the recipient, or `no_member`. `min_load` is the minimum load of all members.
MemberIndex UniformAssignment::move_one(MemberIndex donor, int32_t min_load) {
  Load best{members_[donor].load - 1, 0};
  TopicIndex best_topic = 0;
  for (const auto& [topic, partitions] : members_[donor].partitions) {
    const Load recipient = least_loaded_subscriber(topic);
    if (recipient >= best) continue;
    best = recipient;
    best_topic = topic;
    if (recipient.first == min_load) break;
  }
  if (best.first == members_[donor].load - 1) return no_member;
  move(best_topic, static_cast<std::size_t>(members_[donor].partitions.at(best_topic).back()), best.second);
  return best.second;
}

bool UniformAssignment::restore_previous_owners() {
  bool has_moved = false;
  for (TopicIndex topic = 0; topic < owners_.size(); ++topic) {
    for (std::size_t partition = 0; partition < owners_[topic].size(); ++partition) {
      const MemberIndex previous = previous_owners_[topic][partition];
      if (previous == no_member || members_[owners_[topic][partition]].load <= members_[previous].load) continue;
      move(topic, partition, previous);
      has_moved = true;
    }
  }
  return has_moved;
}

Load UniformAssignment::least_loaded_subscriber(TopicIndex topic) const {
  const auto load_of = [this](SubscriptionIndex subscription) { return min_loads_[subscription]; };
  return *loads_[*std::ranges::min_element(subscriptions_by_topic_[topic], {}, load_of)].begin();
}

void UniformAssignment::change_load(MemberIndex member, int32_t change) {
  const SubscriptionIndex subscription = subscriptions_.subscription_by_member[member];
  std::set<Load>& loads = loads_[subscription];
  auto entry = loads.extract({members_[member].load, member});
  entry.value().first = members_[member].load += change;
  loads.insert(std::move(entry));
  min_loads_[subscription] = loads.begin()->first;
}

void UniformAssignment::add(TopicIndex topic, std::size_t partition, MemberIndex member) {
  owners_[topic][partition] = member;
  members_[member].partitions[topic].push_back(static_cast<int32_t>(partition));
  change_load(member, 1);
}

void UniformAssignment::move(TopicIndex topic, std::size_t partition, MemberIndex to) {
  const MemberIndex from = owners_[topic][partition];
  const auto entry = members_[from].partitions.find(topic);
  std::erase(entry->second, static_cast<int32_t>(partition));
  if (entry->second.empty()) members_[from].partitions.erase(entry);
  change_load(from, -1);
  add(topic, partition, to);
}

std::vector<Partitions> UniformAssignment::result() const {
  std::vector<Partitions> result(members_.size());
  for (TopicIndex topic = 0; topic < owners_.size(); ++topic) {
    for (std::size_t partition = 0; partition < owners_[topic].size(); ++partition) {
      const MemberIndex owner = owners_[topic][partition];
      if (owner != no_member) result[owner][subscriptions_.topic_ids[topic]].push_back(static_cast<int32_t>(partition));
    }
  }
  return result;
}

}  // namespace

std::vector<Partitions> assign_uniform(const AssignorInput& input) {
  UniformAssignment assignment(input);
  assignment.keep_current();
  assignment.assign_unowned();
  do assignment.balance();
  while (assignment.restore_previous_owners());
  return assignment.result();
}

}  // namespace moldau::groups
