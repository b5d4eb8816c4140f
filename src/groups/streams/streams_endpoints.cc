#include "groups/streams/streams_endpoints.h"

namespace moldau::groups {
namespace {

using TopicPartitions = std::vector<protocol::StreamsGroupHeartbeatResponse::TopicPartition>;

TopicPartitions source_partitions_of(const TaskSet& tasks, const ConfiguredTopology& topology,
                                     const metadata::MetadataImage& image) {
  std::map<std::string, std::vector<int32_t>> partitions;
  for (const TaskId& task : tasks) {
    const auto subtopology = topology.subtopologies.find(task.subtopology);
    if (subtopology == topology.subtopologies.end()) continue;
    for (const std::string& name : subtopology->second.sources) {
      const metadata::Topic* topic = image.find_topic(name);
      if (topic != nullptr && std::cmp_less(task.partition, topic->partitions.size()))
        partitions[name].push_back(task.partition);
    }
  }
  TopicPartitions topics;
  for (auto& [name, indexes] : partitions) {
    auto& topic = topics.emplace_back();
    topic.topic = name;
    topic.partitions = std::move(indexes);
  }
  return topics;
}

}  // namespace

std::vector<EndpointPartitions> partitions_by_endpoint(const StreamsGroup& group,
                                                       const metadata::MetadataImage& image) {
  std::vector<EndpointPartitions> endpoints;
  for (const auto& [id, member] : group.members) {
    if (!member->endpoint) continue;
    EndpointPartitions& entry = endpoints.emplace_back();
    entry.user_endpoint.host = member->endpoint->host;
    entry.user_endpoint.port = member->endpoint->port;
    TaskSet active;
    for (const auto& [task, epoch] : member->assigned.active) active.insert(task);
    TaskSet standby = member->assigned.standby;
    standby.insert(member->assigned.warmup.begin(), member->assigned.warmup.end());
    entry.active_partitions = source_partitions_of(active, *group.configured_topology, image);
    entry.standby_partitions = source_partitions_of(standby, *group.configured_topology, image);
  }
  return endpoints;
}

}  // namespace moldau::groups
