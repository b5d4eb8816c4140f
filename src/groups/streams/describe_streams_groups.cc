// StreamsGroupDescribe, versions 0 and 1 (KIP-1071). The broker adds the authorized operations. There is no topology
// description plugin (KIP-1331), so topology descriptions are never stored.

#include <fmt/format.h>

#include <algorithm>

#include "groups/operations.h"

namespace moldau::groups {
namespace {

using protocol::StreamsGroupDescribeResponse;
using DescribedStreamsGroup = StreamsGroupDescribeResponse::DescribedGroup;

constexpr int8_t description_not_requested = 0;
constexpr int8_t description_not_stored = 1;

StreamsGroupDescribeResponse::TopicInfo describe_topology_topic(const Topology::TopicInfo& topic,
                                                                const ConfiguredTopology* configured) {
  StreamsGroupDescribeResponse::TopicInfo description;
  description.name = topic.name;
  description.partitions = topic.partitions;
  if (configured != nullptr)
    if (const auto internal_topic = configured->internal_topics.find(topic.name);
        internal_topic != configured->internal_topics.end())
      description.partitions = internal_topic->second;
  description.replication_factor = topic.replication_factor;
  for (const auto& config : topic.topic_configs) {
    auto& entry = description.topic_configs.emplace_back();
    entry.key = config.key;
    entry.value = config.value;
  }
  return description;
}

template <class Topics>
Topics sorted(Topics topics) {
  if constexpr (requires { topics.front().name; })
    std::ranges::sort(topics, {}, [](const auto& topic) { return topic.name; });
  else
    std::ranges::sort(topics);
  return topics;
}

StreamsGroupDescribeResponse::Topology describe_topology(const StreamsGroup& group) {
  const ConfiguredTopology* configured =
      group.configured_topology == nullptr || group.configured_topology->configuration_error
          ? nullptr
          : group.configured_topology.get();
  StreamsGroupDescribeResponse::Topology topology;
  topology.epoch = group.topology->epoch;
  topology.subtopologies.emplace();
  for (const auto& subtopology : group.topology->subtopologies) {
    auto& description = topology.subtopologies->emplace_back();
    description.subtopology_id = subtopology.subtopology_id;
    description.source_topics = sorted(subtopology.source_topics);
    description.repartition_sink_topics = sorted(subtopology.repartition_sink_topics);
    for (const auto& topic : sorted(subtopology.state_changelog_topics))
      description.state_changelog_topics.push_back(describe_topology_topic(topic, configured));
    for (const auto& topic : sorted(subtopology.repartition_source_topics))
      description.repartition_source_topics.push_back(describe_topology_topic(topic, configured));
  }
  std::ranges::sort(*topology.subtopologies, {}, [](const auto& subtopology) { return subtopology.subtopology_id; });
  return topology;
}

template <class TaskSets>
StreamsGroupDescribeResponse::Assignment describe_tasks(const TaskSets& tasks) {
  StreamsGroupDescribeResponse::Assignment assignment;
  put_tasks(assignment.active_tasks, tasks.active);
  put_tasks(assignment.standby_tasks, tasks.standby);
  put_tasks(assignment.warmup_tasks, tasks.warmup);
  return assignment;
}

void put_offsets(std::vector<StreamsGroupDescribeResponse::TaskOffset>& entries,
                 const std::map<TaskId, int64_t>& offsets) {
  for (const auto& [task, offset] : offsets) {
    auto& entry = entries.emplace_back();
    entry.subtopology_id = task.subtopology;
    entry.partition = task.partition;
    entry.offset = offset;
  }
}

DescribedStreamsGroup describe(const std::string& id, const StreamsGroup& group, protocol::ResponseBudget* budget) {
  protocol::ResponseBudget::Part budget_part(budget);
  DescribedStreamsGroup description;
  description.group_id = id;
  description.group_state = state_name(group);
  description.group_epoch = group.epoch;
  description.assignment_epoch = group.target_epoch;
  description.assignor_name = "sticky";
  if (group.topology != nullptr && !budget_part.is_full()) description.topology = describe_topology(group);
  budget_part.add(description);
  for (const auto& [member_id, member] : group.members) {
    if (budget_part.is_full()) break;
    auto& entry = description.members.emplace_back();
    entry.member_id = member_id;
    entry.member_epoch = member->epoch;
    entry.instance_id = member->instance_id;
    entry.rack_id = member->rack_id;
    entry.client_id = member->client_id;
    entry.client_host = member->client_host;
    entry.topology_epoch = member->topology_epoch;
    entry.process_id = member->process_id;
    if (member->endpoint) {
      StreamsGroupDescribeResponse::Endpoint endpoint;
      endpoint.host = member->endpoint->host;
      endpoint.port = member->endpoint->port;
      entry.user_endpoint = std::move(endpoint);
    }
    for (const auto& [key, value] : member->client_tags) {
      auto& tag = entry.client_tags.emplace_back();
      tag.key = key;
      tag.value = value;
    }
    if (const TaskOffsetsPtr* offsets = group.task_offsets.find(member_id)) {
      put_offsets(entry.task_offsets, (*offsets)->offsets);
      put_offsets(entry.task_end_offsets, (*offsets)->end_offsets);
    }
    entry.assignment = describe_tasks(member->assigned);
    entry.target_assignment = describe_tasks(*group.target_of(member_id));
    budget_part.add(entry);
  }
  return budget_part.finish(std::move(description));
}

DescribedStreamsGroup missing_streams_group(const std::string& id, bool exists) {
  DescribedStreamsGroup description;
  description.group_id = id;
  description.error_code = ErrorCode::group_id_not_found;
  description.error_message =
      exists ? fmt::format("Group {} is not a streams group.", id) : fmt::format("Group {} not found.", id);
  return description;
}

}  // namespace

void describe_streams_groups(EventContext& context, const Call& call,
                             const protocol::StreamsGroupDescribeRequest& request) {
  StreamsGroupDescribeResponse response;
  for (const std::string& id : request.group_ids) {
    const Group* group = find_group(context.shard, id);
    const bool exists = group != nullptr && is_visible(*group);
    const auto* streams = exists ? std::get_if<StreamsGroup>(&group->kind) : nullptr;
    DescribedStreamsGroup& description = response.groups.emplace_back(
        streams == nullptr ? missing_streams_group(id, exists) : describe(id, *streams, call.budget));
    if (streams != nullptr)
      description.topology_description_status =
          request.include_topology_description ? description_not_stored : description_not_requested;
  }
  // The description may reflect uncommitted records, so respond only after they are committed.
  reply_after_commit(context, call, std::move(response));
}

}  // namespace moldau::groups
