#include "groups/consumer/consumer_group.h"

#include <algorithm>
#include <iterator>

#include "base/assert.h"

namespace moldau::groups {

SubscriptionPtr make_subscription(std::vector<std::string> topics, std::string regex) {
  std::ranges::sort(topics);
  const auto duplicates = std::ranges::unique(topics);
  topics.erase(duplicates.begin(), duplicates.end());
  return std::make_shared<const Subscription>(Subscription{std::move(topics), std::move(regex)});
}

ConsumerMemberPtr ConsumerGroup::find(std::string_view member_id) const {
  const ConsumerMemberPtr* member = members_.find(member_id);
  return member == nullptr ? nullptr : *member;
}

ConsumerMemberPtr ConsumerGroup::find_static(const std::optional<std::string>& instance_id) const {
  const std::string* member_id = instance_id ? static_members_.find(*instance_id) : nullptr;
  return member_id == nullptr ? nullptr : find(*member_id);
}

void ConsumerGroup::put(ConsumerMember member) {
  if (const ConsumerMemberPtr before = find(member.id)) remove_from_indexes(*before);
  count_subscription(member);
  if (member.instance_id) static_members_.insert_or_assign(*member.instance_id, member.id);
  if (member.classic) ++classic_member_count_;
  update_owner_counts(member.assigned, 1);
  update_owner_counts(member.revoking, 1);
  std::string id = member.id;
  members_.insert_or_assign(std::move(id), std::make_shared<const ConsumerMember>(std::move(member)));
}

void ConsumerGroup::remove(std::string_view member_id) {
  const ConsumerMemberPtr member = find(member_id);
  if (member == nullptr) return;
  remove_from_indexes(*member);
  members_.erase(member_id);
}

void ConsumerGroup::count_subscription(ConsumerMember& member) {
  const auto existing = subscriptions_.lower_bound(member.subscription);
  int32_t members = 1;
  if (existing != subscriptions_.end() && *existing->first == *member.subscription) {
    member.subscription = existing->first;
    members = existing->second + 1;
  }
  subscriptions_.insert_or_assign(member.subscription, members);
}

void ConsumerGroup::remove_from_indexes(const ConsumerMember& member) {
  const int32_t members = *subscriptions_.find(member.subscription) - 1;
  if (members > 0)
    subscriptions_.insert_or_assign(member.subscription, members);
  else
    subscriptions_.erase(member.subscription);
  if (member.instance_id) {
    const std::string* holder = static_members_.find(*member.instance_id);
    if (holder != nullptr && *holder == member.id) static_members_.erase(*member.instance_id);
  }
  if (member.classic) --classic_member_count_;
  update_owner_counts(member.assigned, -1);
  update_owner_counts(member.revoking, -1);
}

void ConsumerGroup::update_owner_counts(const PartitionEpochs& partitions, int32_t delta) {
  for (const auto& [topic_id, epochs] : partitions) {
    for (const auto& [partition, assignment_epoch] : epochs) {
      const TopicIdPartition key{topic_id, partition};
      const int32_t* before = owner_counts_.find(key);
      const int32_t owners = (before == nullptr ? 0 : *before) + delta;
      MOLDAU_ASSERT(owners >= 0);
      if (owners > 0)
        owner_counts_.insert_or_assign(key, owners);
      else
        owner_counts_.erase(key);
    }
  }
}

PartitionsPtr ConsumerGroup::target_of(std::string_view member_id) const {
  static const PartitionsPtr empty = std::make_shared<const Partitions>();
  const PartitionsPtr* found = target.find(member_id);
  return found == nullptr ? empty : *found;
}

bool ConsumerGroup::is_subscribed(std::string_view topic) const {
  return std::ranges::any_of(subscriptions_, [&](const auto& entry) {
    if (std::ranges::binary_search(entry.first->topics, topic)) return true;
    const ResolvedRegexPtr* resolved = resolved_regexes.find(entry.first->regex);
    return resolved != nullptr && std::ranges::binary_search((*resolved)->topics, topic);
  });
}

int32_t ConsumerGroup::regex_subscriber_count(std::string_view regex) const {
  int32_t members = 0;
  for (const auto& [subscription, count] : subscriptions_)
    if (subscription->regex == regex) members += count;
  return members;
}

std::set<std::string> ConsumerGroup::subscribed_topics() const {
  std::set<std::string> all;
  for (const auto& [subscription, count] : subscriptions_)
    std::ranges::copy(topics_of(*subscription), std::inserter(all, all.end()));
  return all;
}

std::vector<std::string> ConsumerGroup::topics_of(const Subscription& subscription) const {
  const ResolvedRegexPtr* resolved = subscription.regex.empty() ? nullptr : resolved_regexes.find(subscription.regex);
  if (resolved == nullptr) return subscription.topics;
  std::vector<std::string> topics;
  std::ranges::set_union(subscription.topics, (*resolved)->topics, std::back_inserter(topics));
  return topics;
}

std::optional<std::string> ConsumerGroup::preferred_assignor() const {
  std::map<std::string, int32_t> votes;
  for (const auto& [id, member] : members_)
    if (member->assignor) ++votes[*member->assignor];
  const auto winner = std::ranges::max_element(votes, {}, [](const auto& entry) { return entry.second; });
  if (winner == votes.end()) return std::nullopt;
  return winner->first;
}

bool ConsumerGroup::classic_members_support(std::string_view protocol) const {
  return std::ranges::all_of(members_, [&](const auto& entry) {
    const auto& classic = entry.second->classic;
    return !classic || std::ranges::any_of(classic->supported_protocols,
                                           [&](const auto& supported) { return supported.name == protocol; });
  });
}

std::string_view state_name(const ConsumerGroup& group) {
  if (group.members().empty()) return "Empty";
  if (group.epoch > group.target_epoch) return "Assigning";
  const bool is_stable = std::ranges::all_of(
      group.members(), [&](const auto& entry) { return entry.second->is_reconciled_to(group.target_epoch); });
  return is_stable ? "Stable" : "Reconciling";
}

Partitions without_epochs(const PartitionEpochs& partitions) {
  Partitions plain;
  for (const auto& [topic_id, epochs] : partitions)
    for (const auto& [partition, epoch] : epochs) plain[topic_id].push_back(partition);
  return plain;
}

}  // namespace moldau::groups
