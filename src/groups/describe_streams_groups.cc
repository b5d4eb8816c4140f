// StreamsGroupDescribe, versions 0 and 1 (KIP-1071). The broker adds the authorized operations. There is no topology
// description plugin (KIP-1331), so descriptions are never stored.

#include <fmt/format.h>

#include <algorithm>

#include "groups/operations.h"

namespace moldau::groups {
namespace {

using protocol::StreamsGroupDescribeResponse;
using DescribedStreamsGroup = StreamsGroupDescribeResponse::DescribedGroup;

constexpr int8_t description_not_requested = 0;
constexpr int8_t description_not_stored = 1;

StreamsGroupDescribeResponse::TopicInfo described_topic(const Topology::TopicInfo& topic, const TopologyPlan* plan) {
  StreamsGroupDescribeResponse::TopicInfo described;
  described.name = topic.name;
  described.partitions = topic.partitions;
  if (plan != nullptr)
    if (const auto decided = plan->internal_topics.find(topic.name); decided != plan->internal_topics.end())
      described.partitions = decided->second;
  described.replication_factor = topic.replication_factor;
  for (const auto& config : topic.topic_configs) {
    auto& entry = described.topic_configs.emplace_back();
    entry.key = config.key;
    entry.value = config.value;
  }
  return described;
}

template <class Topics>
Topics sorted(Topics topics) {
  if constexpr (requires { topics.front().name; })
    std::ranges::sort(topics, {}, [](const auto& topic) { return topic.name; });
  else
    std::ranges::sort(topics);
  return topics;
}

StreamsGroupDescribeResponse::Topology described_topology(const StreamsGroup& group) {
  const TopologyPlan* plan = group.plan == nullptr || group.plan->problem ? nullptr : group.plan.get();
  StreamsGroupDescribeResponse::Topology topology;
  topology.epoch = group.topology->epoch;
  topology.subtopologies.emplace();
  for (const auto& one : group.topology->subtopologies) {
    auto& described = topology.subtopologies->emplace_back();
    described.subtopology_id = one.subtopology_id;
    described.source_topics = sorted(one.source_topics);
    described.repartition_sink_topics = sorted(one.repartition_sink_topics);
    for (const auto& topic : sorted(one.state_changelog_topics))
      described.state_changelog_topics.push_back(described_topic(topic, plan));
    for (const auto& topic : sorted(one.repartition_source_topics))
      described.repartition_source_topics.push_back(described_topic(topic, plan));
  }
  std::ranges::sort(*topology.subtopologies, {}, [](const auto& one) { return one.subtopology_id; });
  return topology;
}

template <class Held>
StreamsGroupDescribeResponse::Assignment described_tasks(const Held& tasks) {
  StreamsGroupDescribeResponse::Assignment assignment;
  put_tasks(assignment.active_tasks, tasks.active);
  put_tasks(assignment.standby_tasks, tasks.standby);
  put_tasks(assignment.warmup_tasks, tasks.warmup);
  return assignment;
}

void put_offsets(std::vector<StreamsGroupDescribeResponse::TaskOffset>& listed,
                 const std::map<TaskId, int64_t>& offsets) {
  for (const auto& [task, offset] : offsets) {
    auto& one = listed.emplace_back();
    one.subtopology_id = task.subtopology;
    one.partition = task.partition;
    one.offset = offset;
  }
}

DescribedStreamsGroup describe(const std::string& id, const StreamsGroup& group, protocol::ResponseBudget* budget) {
  protocol::ResponseBudget::Part part(budget);
  DescribedStreamsGroup described;
  described.group_id = id;
  described.group_state = state_name(group);
  described.group_epoch = group.epoch;
  described.assignment_epoch = group.target_epoch;
  described.assignor_name = "sticky";
  if (group.topology != nullptr && !part.is_full()) described.topology = described_topology(group);
  part.add(described);
  for (const auto& [member_id, member] : group.members) {
    if (part.is_full()) break;
    auto& one = described.members.emplace_back();
    one.member_id = member_id;
    one.member_epoch = member->epoch;
    one.instance_id = member->instance_id;
    one.rack_id = member->rack_id;
    one.client_id = member->client_id;
    one.client_host = member->client_host;
    one.topology_epoch = member->topology_epoch;
    one.process_id = member->process_id;
    if (member->endpoint) {
      StreamsGroupDescribeResponse::Endpoint endpoint;
      endpoint.host = member->endpoint->host;
      endpoint.port = member->endpoint->port;
      one.user_endpoint = std::move(endpoint);
    }
    for (const auto& [key, value] : member->client_tags) {
      auto& tag = one.client_tags.emplace_back();
      tag.key = key;
      tag.value = value;
    }
    if (const TaskOffsetsPtr* offsets = group.offsets.find(member_id)) {
      put_offsets(one.task_offsets, (*offsets)->at);
      put_offsets(one.task_end_offsets, (*offsets)->end);
    }
    one.assignment = described_tasks(member->assigned);
    one.target_assignment = described_tasks(*group.target_of(member_id));
    part.add(one);
  }
  return part.finish(std::move(described));
}

DescribedStreamsGroup missing_streams_group(const std::string& id, bool exists) {
  DescribedStreamsGroup described;
  described.group_id = id;
  described.error_code = ErrorCode::group_id_not_found;
  described.error_message =
      exists ? fmt::format("Group {} is not a streams group.", id) : fmt::format("Group {} not found.", id);
  return described;
}

}  // namespace

void describe_streams_groups(Turn& turn, const Call& call, const protocol::StreamsGroupDescribeRequest& request) {
  StreamsGroupDescribeResponse response;
  for (const std::string& id : request.group_ids) {
    const Group* group = find_group(turn.shard, id);
    const bool exists = group != nullptr && is_visible(*group);
    const auto* streams = exists ? std::get_if<StreamsGroup>(&group->kind) : nullptr;
    DescribedStreamsGroup& described = response.groups.emplace_back(
        streams == nullptr ? missing_streams_group(id, exists) : describe(id, *streams, call.budget));
    if (streams != nullptr)
      described.topology_description_status =
          request.include_topology_description ? description_not_stored : description_not_requested;
  }
  // The description may reflect uncommitted records, so respond only after they are committed.
  reply_when_settled(turn, call, std::move(response));
}

}  // namespace moldau::groups
