// ConsumerGroupDescribe, versions 0 and 1 (KIP-848). The broker adds the authorized operations.

#include <fmt/format.h>

#include "groups/consumer/consumer_rebalance.h"
#include "groups/operations.h"

namespace moldau::groups {
namespace {

using protocol::ConsumerGroupDescribeResponse;
using DescribedConsumerGroup = ConsumerGroupDescribeResponse::DescribedGroup;

constexpr int8_t classic_member = 0;
constexpr int8_t consumer_member = 1;

// Partitions of deleted topics are omitted, because their topic name is unknown.
ConsumerGroupDescribeResponse::Assignment with_topic_names(const Partitions& partitions,
                                                           const metadata::MetadataImage& image) {
  ConsumerGroupDescribeResponse::Assignment assignment;
  for (const auto& [topic_id, assigned] : partitions) {
    const metadata::Topic* topic = image.find_topic(topic_id);
    if (topic == nullptr) continue;
    auto& entry = assignment.topic_partitions.emplace_back();
    entry.topic_id = topic_id;
    entry.topic_name = topic->name;
    entry.partitions = assigned;
  }
  return assignment;
}

// The member's assigned partitions and those pending revocation.
Partitions assigned_or_revoking(const ConsumerMember& member) {
  PartitionEpochs all = member.assigned;
  for (const auto& [topic_id, epochs] : member.revoking) all[topic_id].insert(epochs.begin(), epochs.end());
  return without_epochs(all);
}

DescribedConsumerGroup describe(const std::string& id, const ConsumerGroup& group, const ShardState& shard,
                                protocol::ResponseBudget* budget) {
  protocol::ResponseBudget::Part budget_part(budget);
  const metadata::MetadataImage& image = shard.topics.image();
  DescribedConsumerGroup description;
  description.group_id = id;
  description.group_state = state_name(group);
  description.group_epoch = group.epoch;
  description.assignment_epoch = group.target_epoch;
  description.assignor_name = group.preferred_assignor().value_or(shard.config.consumer.assignors.front());
  budget_part.add(description);
  for (const auto& [member_id, member] : group.members()) {
    if (budget_part.is_full()) break;
    auto& entry = description.members.emplace_back();
    entry.member_id = member_id;
    entry.instance_id = member->instance_id;
    entry.rack_id = member->rack_id;
    entry.member_epoch = member->epoch;
    entry.client_id = member->client_id;
    entry.client_host = member->client_host;
    entry.subscribed_topic_names = member->subscription->topics;
    entry.subscribed_topic_regex = member->subscription->regex;
    entry.assignment = with_topic_names(assigned_or_revoking(*member), image);
    entry.target_assignment = with_topic_names(*group.target_of(member_id), image);
    entry.member_type = member->classic ? classic_member : consumer_member;
    budget_part.add(entry);
  }
  return budget_part.finish(std::move(description));
}

DescribedConsumerGroup missing_consumer_group(const std::string& id, bool exists) {
  DescribedConsumerGroup description;
  description.group_id = id;
  description.error_code = ErrorCode::group_id_not_found;
  description.error_message =
      exists ? fmt::format("Group {} is not a consumer group.", id) : fmt::format("Group {} not found.", id);
  return description;
}

}  // namespace

void describe_consumer_groups(EventContext& context, const Call& call,
                              const protocol::ConsumerGroupDescribeRequest& request) {
  ConsumerGroupDescribeResponse response;
  for (const std::string& id : request.group_ids) {
    refresh_metadata(context, id);
    Group* group = find_group(context.shard, id);
    const bool exists = group != nullptr && is_visible(*group);
    const ConsumerGroup* consumer = exists ? as_consumer(group) : nullptr;
    response.groups.push_back(consumer == nullptr ? missing_consumer_group(id, exists)
                                                  : describe(id, *consumer, context.shard, call.budget));
  }
  // The description may reflect uncommitted records, so respond only after they are committed.
  reply_after_commit(context, call, std::move(response));
}

}  // namespace moldau::groups
