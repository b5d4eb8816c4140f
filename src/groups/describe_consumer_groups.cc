// ConsumerGroupDescribe, versions 0 and 1 (KIP-848). The broker adds the authorized operations.

#include <fmt/format.h>

#include "groups/consumer_rebalance.h"
#include "groups/operations.h"

namespace moldau::groups {
namespace {

using protocol::ConsumerGroupDescribeResponse;
using DescribedConsumerGroup = ConsumerGroupDescribeResponse::DescribedGroup;

constexpr int8_t classic_member = 0;
constexpr int8_t consumer_member = 1;

// Partitions of deleted topics are omitted, because their topic name is unknown.
ConsumerGroupDescribeResponse::Assignment named(const Partitions& partitions, const metadata::MetadataImage& image) {
  ConsumerGroupDescribeResponse::Assignment assignment;
  for (const auto& [topic_id, assigned] : partitions) {
    const metadata::Topic* topic = image.find_topic(topic_id);
    if (topic == nullptr) continue;
    auto& listed = assignment.topic_partitions.emplace_back();
    listed.topic_id = topic_id;
    listed.topic_name = topic->name;
    listed.partitions = assigned;
  }
  return assignment;
}

// The member's assigned partitions and those pending revocation.
Partitions held(const ConsumerMember& member) {
  PartitionEpochs all = member.assigned;
  for (const auto& [topic_id, epochs] : member.revoking) all[topic_id].insert(epochs.begin(), epochs.end());
  return without_epochs(all);
}

DescribedConsumerGroup describe(const std::string& id, const ConsumerGroup& group, const ShardState& shard,
                                protocol::ResponseBudget* budget) {
  protocol::ResponseBudget::Part part(budget);
  const metadata::MetadataImage& image = shard.topics.image();
  DescribedConsumerGroup described;
  described.group_id = id;
  described.group_state = state_name(group);
  described.group_epoch = group.epoch;
  described.assignment_epoch = group.target_epoch;
  described.assignor_name = group.preferred_assignor().value_or(shard.config.consumer.assignors.front());
  part.add(described);
  for (const auto& [member_id, member] : group.members()) {
    if (part.is_full()) break;
    auto& one = described.members.emplace_back();
    one.member_id = member_id;
    one.instance_id = member->instance_id;
    one.rack_id = member->rack_id;
    one.member_epoch = member->epoch;
    one.client_id = member->client_id;
    one.client_host = member->client_host;
    one.subscribed_topic_names = member->subscription->topics;
    one.subscribed_topic_regex = member->subscription->regex;
    one.assignment = named(held(*member), image);
    one.target_assignment = named(*group.target_of(member_id), image);
    one.member_type = member->classic ? classic_member : consumer_member;
    part.add(one);
  }
  return part.finish(std::move(described));
}

DescribedConsumerGroup missing_consumer_group(const std::string& id, bool exists) {
  DescribedConsumerGroup described;
  described.group_id = id;
  described.error_code = ErrorCode::group_id_not_found;
  described.error_message =
      exists ? fmt::format("Group {} is not a consumer group.", id) : fmt::format("Group {} not found.", id);
  return described;
}

}  // namespace

void describe_consumer_groups(Turn& turn, const Call& call, const protocol::ConsumerGroupDescribeRequest& request) {
  ConsumerGroupDescribeResponse response;
  for (const std::string& id : request.group_ids) {
    refresh_view(turn, id);
    Group* group = find_group(turn.shard, id);
    const bool exists = group != nullptr && is_visible(*group);
    const ConsumerGroup* consumer = exists ? as_consumer(group) : nullptr;
    response.groups.push_back(consumer == nullptr ? missing_consumer_group(id, exists)
                                                  : describe(id, *consumer, turn.shard, call.budget));
  }
  // The description may reflect uncommitted records, so respond only after they are committed.
  reply_when_settled(turn, call, std::move(response));
}

}  // namespace moldau::groups
