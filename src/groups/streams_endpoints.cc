#include "groups/streams_endpoints.h"

namespace moldau::groups {
namespace {

using TopicPartitions = std::vector<protocol::StreamsGroupHeartbeatResponse::TopicPartition>;

TopicPartitions read_by(const TaskSet& tasks, const TopologyPlan& plan, const metadata::MetadataImage& image) {
  std::map<std::string, std::vector<int32_t>> partitions;
  for (const TaskId& task : tasks) {
    const auto subtopology = plan.subtopologies.find(task.subtopology);
    if (subtopology == plan.subtopologies.end()) continue;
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
  std::vector<EndpointPartitions> all;
  for (const auto& [id, member] : group.members) {
    if (!member->endpoint) continue;
    EndpointPartitions& one = all.emplace_back();
    one.user_endpoint.host = member->endpoint->host;
    one.user_endpoint.port = member->endpoint->port;
    TaskSet active;
    for (const auto& [task, epoch] : member->assigned.active) active.insert(task);
    TaskSet copies = member->assigned.standby;
    copies.insert(member->assigned.warmup.begin(), member->assigned.warmup.end());
    one.active_partitions = read_by(active, *group.plan, image);
    one.standby_partitions = read_by(copies, *group.plan, image);
  }
  return all;
}

}  // namespace moldau::groups
