#include "client/groups/streams_groups.h"

#include <algorithm>
#include <map>
#include <set>

#include "protocol/messages/metadata_request.h"
#include "protocol/messages/metadata_response.h"
#include "protocol/messages/streams_group_describe_request.h"
#include "protocol/messages/streams_group_describe_response.h"

namespace moldau::client {

using protocol::ErrorCode;
using protocol::StreamsGroupDescribeResponse;
using DescribedGroup = StreamsGroupDescribeResponse::DescribedGroup;

namespace {

using PartitionCounts = std::map<std::string, size_t>;              // partition count by topic
using SourceTopics = std::map<std::string, std::set<std::string>>;  // the topics that each subtopology reads

SourceTopics sources_of(const DescribedGroup& group) {
  SourceTopics sources;
  if (!group.topology || !group.topology->subtopologies) return sources;
  for (const auto& entry : *group.topology->subtopologies) {
    std::set<std::string>& topics = sources[entry.subtopology_id];
    topics.insert(entry.source_topics.begin(), entry.source_topics.end());
    for (const auto& topic : entry.repartition_source_topics) topics.insert(topic.name);
  }
  return sources;
}

void add_sources(const std::vector<DescribedGroup>& groups, std::set<std::string>& topics) {
  for (const DescribedGroup& group : groups)
    for (const auto& [subtopology, sources] : sources_of(group)) topics.insert(sources.begin(), sources.end());
}

protocol::MetadataRequest metadata_request_for(const std::set<std::string>& topics) {
  protocol::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  request.topics.emplace();
  for (const std::string& topic : topics) request.topics->emplace_back().name = topic;
  return request;
}

PartitionCounts partition_counts_of(const protocol::MetadataResponse& metadata) {
  PartitionCounts counts;
  for (const auto& topic : metadata.topics)
    if (topic.name) counts[*topic.name] = topic.partitions.size();
  return counts;
}

GroupDescription description_of(const DescribedGroup& group, const PartitionCounts& counts, GroupBudget& budget) {
  GroupDescription description{.id = group.group_id,
                               .state = group.group_state,
                               .type = std::string(streams_group_type),
                               .protocol = group.assignor_name.value_or(""),
                               .epoch = group.group_epoch,
                               .assignment_epoch = group.assignment_epoch};
  const SourceTopics sources = sources_of(group);
  // Maps active tasks to their source partitions. A source topic may have fewer partitions than its subtopology has
  // tasks, so skip partitions that do not exist.
  const auto source_partitions = [&](const StreamsGroupDescribeResponse::Assignment& assignment) {
    std::vector<TopicPartition> partitions;
    for (const auto& tasks : assignment.active_tasks) {
      const auto topics = sources.find(tasks.subtopology_id);
      if (topics == sources.end()) continue;
      for (const std::string& topic : topics->second) {
        if (!budget.charge(tasks.partitions.size(), topic.size())) break;
        const auto count = counts.find(topic);
        for (const int32_t partition : tasks.partitions)
          if (count != counts.end() && std::cmp_less(partition, count->second))
            partitions.push_back({topic, partition});
      }
    }
    std::ranges::sort(partitions);
    return partitions;
  };
  std::set<std::string> topics;
  for (const auto& [subtopology, source_topics] : sources) topics.insert(source_topics.begin(), source_topics.end());
  for (const auto& member : group.members) {
    if (!std::ranges::all_of(topics, [&budget](const std::string& topic) { return budget.charge(1, topic.size()); }))
      break;
    description.members.push_back({.id = member.member_id,
                                   .instance_id = member.instance_id,
                                   .client_id = member.client_id,
                                   .host = member.client_host,
                                   .topics = {topics.begin(), topics.end()},
                                   .assignment = source_partitions(member.assignment),
                                   .target_assignment = source_partitions(member.target_assignment),
                                   .epoch = member.member_epoch,
                                   .uses_classic_protocol = false});
  }
  return description;
}

}  // namespace

task<client_result<GroupDescription>> describe_streams_group(Cluster& cluster, std::string group_id) {
  protocol::StreamsGroupDescribeRequest request;
  request.group_ids = {group_id};
  const auto code_of = [](const StreamsGroupDescribeResponse& response) {
    return response.groups.empty() ? ErrorCode::group_id_not_found : response.groups.front().error_code;
  };
  MOLDAU_CO_TRY(auto response,
                co_await cluster.call_coordinator<StreamsGroupDescribeResponse>(group_id, std::move(request), code_of));
  if (const ErrorCode code = code_of(response.message); code != ErrorCode::none)
    co_return fail(server_error(code, "cannot describe group " + group_id));
  std::set<std::string> topics;
  add_sources(response.message.groups, topics);
  MOLDAU_CO_TRY(const auto metadata, co_await cluster.metadata(std::vector<std::string>(topics.begin(), topics.end())));
  GroupBudget budget(cluster);
  GroupDescription description = description_of(response.message.groups.front(), partition_counts_of(metadata), budget);
  if (auto budget_error = budget.finish(description)) co_return fail(*std::move(budget_error));
  co_return description;
}

task<client_result<std::vector<GroupWithOffsets>>> streams_groups_coordinated_by(BrokerPtr broker,
                                                                                 std::vector<std::string> ids,
                                                                                 GroupBudget& budget) {
  protocol::StreamsGroupDescribeRequest describe;
  describe.group_ids = std::move(ids);
  MOLDAU_CO_TRY(auto response, co_await broker->call<StreamsGroupDescribeResponse>(std::move(describe)));
  std::set<std::string> topics;
  add_sources(response.message.groups, topics);
  MOLDAU_CO_TRY(const auto metadata, co_await broker->call<protocol::MetadataResponse>(metadata_request_for(topics)));
  const PartitionCounts counts = partition_counts_of(metadata.message);
  std::vector<GroupWithOffsets> all_groups;
  for (const DescribedGroup& group : response.message.groups) {
    GroupWithOffsets& entry = all_groups.emplace_back();
    entry.description = description_of(group, counts, budget);
    entry.error = budget.finish(entry.description);
    entry.description.coordinator = broker->address();
    if (group.error_code != ErrorCode::none)
      entry.error = server_error(group.error_code, "cannot describe group " + group.group_id);
  }
  co_return all_groups;
}

}  // namespace moldau::client
