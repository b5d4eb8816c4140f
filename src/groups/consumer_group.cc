#include "groups/consumer_group.h"

#include <algorithm>
#include <iterator>

#include "base/assert.h"

namespace moldau::groups {

SubscriptionPtr make_subscription(std::vector<std::string> topics, std::string regex) {
  std::ranges::sort(topics);
  const auto repeated = std::ranges::unique(topics);
  topics.erase(repeated.begin(), repeated.end());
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
  if (const ConsumerMemberPtr before = find(member.id)) forget(*before);
  count_subscription(member);
  if (member.instance_id) static_members_.insert_or_assign(*member.instance_id, member.id);
  if (member.classic) ++classic_members_;
  hold(member.assigned, 1);
  hold(member.revoking, 1);
  std::string id = member.id;
  members_.insert_or_assign(std::move(id), std::make_shared<const ConsumerMember>(std::move(member)));
}

void ConsumerGroup::remove(std::string_view member_id) {
  const ConsumerMemberPtr member = find(member_id);
  if (member == nullptr) return;
  forget(*member);
  members_.erase(member_id);
}

void ConsumerGroup::count_subscription(ConsumerMember& member) {
  const auto known = subscriptions_.lower_bound(member.subscription);
  int32_t members = 1;
  if (known != subscriptions_.end() && *known->first == *member.subscription) {
    member.subscription = known->first;
    members = known->second + 1;
  }
  subscriptions_.insert_or_assign(member.subscription, members);
}

void ConsumerGroup::forget(const ConsumerMember& member) {
  const int32_t members = *subscriptions_.find(member.subscription) - 1;
  if (members > 0)
    subscriptions_.insert_or_assign(member.subscription, members);
  else
    subscriptions_.erase(member.subscription);
  if (member.instance_id) {
    const std::string* holder = static_members_.find(*member.instance_id);
    if (holder != nullptr && *holder == member.id) static_members_.erase(*member.instance_id);
  }
  if (member.classic) --classic_members_;
  hold(member.assigned, -1);
  hold(member.revoking, -1);
}

void ConsumerGroup::hold(const PartitionEpochs& partitions, int32_t by) {
  for (const auto& [topic_id, epochs] : partitions) {
    for (const auto& [partition, assignment_epoch] : epochs) {
      const TopicIdPartition held{topic_id, partition};
      const int32_t* before = holders_.find(held);
      const int32_t holders = (before == nullptr ? 0 : *before) + by;
      MOLDAU_ASSERT(holders >= 0);
      if (holders > 0)
        holders_.insert_or_assign(held, holders);
      else
        holders_.erase(held);
    }
  }
}

PartitionsPtr ConsumerGroup::target_of(std::string_view member_id) const {
  static const PartitionsPtr nothing = std::make_shared<const Partitions>();
  const PartitionsPtr* found = target.find(member_id);
  return found == nullptr ? nothing : *found;
}

bool ConsumerGroup::is_subscribed(std::string_view topic) const {
  return std::ranges::any_of(subscriptions_, [&](const auto& one) {
    if (std::ranges::binary_search(one.first->topics, topic)) return true;
    const ResolvedRegexPtr* resolved = resolved_regexes.find(one.first->regex);
    return resolved != nullptr && std::ranges::binary_search((*resolved)->topics, topic);
  });
}

int32_t ConsumerGroup::subscribers_of(std::string_view regex) const {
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
  const auto most = std::ranges::max_element(votes, {}, [](const auto& one) { return one.second; });
  if (most == votes.end()) return std::nullopt;
  return most->first;
}

bool ConsumerGroup::classic_members_support(std::string_view protocol) const {
  return std::ranges::all_of(members_, [&](const auto& one) {
    const auto& classic = one.second->classic;
    return !classic || std::ranges::any_of(classic->supported_protocols,
                                           [&](const auto& supported) { return supported.name == protocol; });
  });
}

std::string_view state_name(const ConsumerGroup& group) {
  if (group.members().empty()) return "Empty";
  if (group.epoch > group.target_epoch) return "Assigning";
  const bool is_stable = std::ranges::all_of(
      group.members(), [&](const auto& one) { return one.second->is_reconciled_to(group.target_epoch); });
  return is_stable ? "Stable" : "Reconciling";
}

Partitions without_epochs(const PartitionEpochs& partitions) {
  Partitions plain;
  for (const auto& [topic_id, epochs] : partitions)
    for (const auto& [partition, epoch] : epochs) plain[topic_id].push_back(partition);
  return plain;
}

}  // namespace moldau::groups
