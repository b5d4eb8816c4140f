#include "balancer/describe_model.h"

#include <map>
#include <set>
#include <utility>

namespace moldau::balancer {

namespace {

struct ClusterResponses {
  std::vector<client::BrokerDescription> brokers;
  std::vector<client::TopicMetadata> topics;  // sorted by name
  std::vector<client::Reassignment> reassignments;
  std::map<int32_t, std::vector<client::LogDirectoryMetadata>> directories;  // of the brokers that responded
};

Partition* find_partition(ClusterModel& model, const PartitionId& id) { return const_cast<Partition*>(model.find(id)); }

void add_disk(ClusterModel& model, Broker& broker, const client::LogDirectoryMetadata& directory) {
  for (const client::LogDirReplicaInfo& replica : directory.replicas) {
    Partition* partition = find_partition(model, {replica.topic, replica.partition});
    if (partition == nullptr || !contains(partition->replicas, broker.id)) continue;
    partition->logs.push_back({broker.id, broker.disks.size(), replica.size_bytes, replica.is_future});
    partition->size_bytes = std::max(partition->size_bytes, replica.size_bytes);
  }
  broker.disks.push_back({directory.path, directory.total_bytes, directory.usable_bytes, directory.is_cordoned});
}

task<void> describe_disks(client::Cluster& cluster, int32_t broker, ClusterResponses& responses,
                          std::optional<client::Error>& rejection) {
  auto directories = co_await client::describe_broker_log_dirs(cluster, broker);
  if (directories)
    responses.directories[broker] = std::move(*directories);
  else if (directories.error().kind == client::Error::Kind::server)
    rejection = directories.error();
}

// Metadata silently omits the topics that the caller may not describe, so a broker could look empty although it is not.
// DescribeLogDirs lists them, and also topics that are just being created or deleted.
task<client_result<>> require_all_topics(client::Cluster& cluster, const ClusterResponses& responses) {
  std::set<std::string> omitted;
  for (const auto& [broker, directories] : responses.directories)
    for (const client::LogDirectoryMetadata& directory : directories)
      for (std::string_view previous; const client::LogDirReplicaInfo& replica : directory.replicas)
        if (std::exchange(previous, replica.topic) != replica.topic &&
            !std::ranges::binary_search(responses.topics, replica.topic, {}, &client::TopicMetadata::name))
          omitted.insert(replica.topic);
  if (omitted.empty()) co_return client_result<>{};
  const std::vector<std::string> names(omitted.begin(), omitted.end());
  MOLDAU_CO_TRY(const auto metadata, co_await cluster.metadata(names));
  for (const auto& topic : metadata.topics)
    if (topic.error_code == protocol::ErrorCode::topic_authorization_failed)
      co_return fail(client::Error{.kind = client::Error::Kind::server,
                                   .code = topic.error_code,
                                   .message = "the brokers host topics that this user is not authorized to describe",
                                   .advice = "Grant the user DESCRIBE on all topics"});
  co_return client_result<>{};
}

// Below metadata.version 3.7-IV2, the controller does not know log directories, and Metadata reports no replica of a
// running broker as offline. A missing log on a broker with a failed disk tells the same.
bool is_offline(const Partition& partition, const client::PartitionMetadata& metadata, const Broker& broker) {
  if (broker.state != Broker::State::running) return false;
  return contains(metadata.offline_replicas, broker.id) ||
         (!broker.failed_disks.empty() && partition.find_log(broker.id) == nullptr &&
          !contains(partition.isr, broker.id) && !contains(partition.adding, broker.id));
}

ClusterModel build_model(const ClusterResponses& responses) {
  ClusterModel model;
  for (const client::TopicMetadata& topic : responses.topics)
    for (size_t index = 0; index < topic.partitions.size(); ++index)
      if (const client::PartitionMetadata& partition = topic.partitions[index]; !partition.replicas.empty())
        model.partitions.push_back({.id = {topic.name, static_cast<int32_t>(index)},
                                    .replicas = partition.replicas,
                                    .isr = partition.isr,
                                    .leader = partition.leader_id});
  for (const client::Reassignment& reassignment : responses.reassignments) {
    Partition* partition = find_partition(model, {reassignment.partition.topic, reassignment.partition.partition});
    if (partition == nullptr || without(reassignment.replicas, reassignment.removing_replicas).empty()) continue;
    partition->replicas = reassignment.replicas;
    partition->adding = reassignment.adding_replicas;
    partition->removing = reassignment.removing_replicas;
  }

  std::map<int32_t, Broker> brokers;
  for (const client::BrokerDescription& described : responses.brokers) {
    Broker& broker = brokers[described.id] = {described.id, described.rack, Broker::State::down};
    if (described.is_fenced) continue;
    const auto directories = responses.directories.find(broker.id);
    broker.state = directories == responses.directories.end() ? Broker::State::unresponsive : Broker::State::running;
    if (broker.state != Broker::State::running) continue;
    for (const client::LogDirectoryMetadata& directory : directories->second) {
      if (directory.is_hung) broker.hung_disks.push_back(directory.path);
      if (directory.has_losses) broker.disks_with_losses.push_back(directory.path);
      if (directory.error == protocol::ErrorCode::none)
        add_disk(model, broker, directory);
      else
        broker.failed_disks.push_back(directory.path);
    }
  }
  for (Partition& partition : model.partitions) {
    const auto topic = std::ranges::lower_bound(responses.topics, partition.id.topic, {}, &client::TopicMetadata::name);
    for (const int32_t id : partition.replicas) {
      const Broker& broker = brokers.try_emplace(id, Broker{.id = id, .state = Broker::State::down}).first->second;
      if (is_offline(partition, topic->partitions[static_cast<size_t>(partition.id.index)], broker))
        partition.offline.push_back(id);
    }
  }
  for (auto& [id, broker] : brokers) model.brokers.push_back(std::move(broker));
  return model;
}

}  // namespace

task<client_result<ClusterModel>> describe_model(client::Cluster& cluster) {
  ClusterResponses responses;
  MOLDAU_CO_TRY(responses.reassignments, co_await client::list_reassignments(cluster));
  MOLDAU_CO_TRY(auto description, co_await client::describe_cluster(cluster));
  responses.brokers = std::move(description.brokers);
  MOLDAU_CO_TRY(responses.topics, co_await cluster.all_topics());
  std::optional<client::Error> rejection;
  runtime::Scope requests;
  for (const client::BrokerDescription& broker : responses.brokers)
    if (!broker.is_fenced) requests.spawn(describe_disks(cluster, broker.id, responses, rejection));
  co_await requests.join();
  if (rejection) co_return fail(std::move(*rejection));
  MOLDAU_CO_CHECK(co_await require_all_topics(cluster, responses));
  ClusterModel model;
  co_await cluster.environment().run_off_shard([&] { model = build_model(responses); });
  co_return model;
}

}  // namespace moldau::balancer
