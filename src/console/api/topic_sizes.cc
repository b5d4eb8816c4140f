#include "console/api/topic_sizes.h"

#include <boost/json/array.hpp>

#include "protocol/messages/describe_log_dirs_request.h"
#include "protocol/messages/describe_log_dirs_response.h"

namespace moldau::console {

using client::TopicMetadata;

namespace {

task<client_result<>> add_offsets(client::Cluster& cluster, const std::vector<TopicMetadata>& topics,
                                  PartitionSizes& sizes) {
  cluster.cache_topics(topics);  // so that offset lookups do not wait for leader elections
  std::vector<client::CountQuery> queries;
  for (const TopicMetadata& topic : topics)
    for (size_t i = 0; i < topic.partitions.size(); ++i) queries.push_back({{topic.name, static_cast<int32_t>(i)}});
  MOLDAU_CO_TRY(const auto counts, co_await client::count_records(cluster, queries));
  for (size_t i = 0; i < counts.size(); ++i)
    if (counts[i]) sizes[queries[i].partition].count = *counts[i];
  co_return client_result<>{};
}

// Calls `visit(topic, partition, bytes)` for each replica in the broker's response, if there is one.
template <class Visit>
task<void> visit_log_sizes(client::Cluster& cluster, int32_t broker_id, protocol::DescribeLogDirsRequest request,
                           Visit visit) {
  const client_result<client::BrokerPtr> broker = co_await cluster.broker(broker_id);
  if (!broker) co_return;
  const auto response = co_await (*broker)->call<protocol::DescribeLogDirsResponse>(std::move(request));
  if (!response) co_return;
  for (const auto& directory : response->message.results)
    for (const auto& topic : directory.topics)
      for (const auto& partition : topic.partitions)
        if (!partition.is_future_key) visit(topic.name, partition.partition_index, partition.partition_size);
}

task<void> add_log_sizes(client::Cluster& cluster, const std::vector<TopicMetadata>& topics, PartitionSizes& sizes) {
  std::map<int32_t, protocol::DescribeLogDirsRequest> by_leader;
  for (const TopicMetadata& topic : topics) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      if (topic.partitions[i].leader_id < 0) continue;
      auto& wanted = by_leader[topic.partitions[i].leader_id].topics;
      if (!wanted) wanted.emplace();
      if (wanted->empty() || wanted->back().topic != topic.name) wanted->emplace_back().topic = topic.name;
      wanted->back().partitions.push_back(static_cast<int32_t>(i));
    }
  }
  const auto set_size = [&sizes](const std::string& topic, int32_t partition, int64_t bytes) {
    sizes[{topic, partition}].size_bytes = bytes;
  };
  for (auto& [broker, request] : by_leader) co_await visit_log_sizes(cluster, broker, std::move(request), set_size);
}

boost::json::array list_of(const std::vector<int32_t>& ids) { return boost::json::array(ids.begin(), ids.end()); }

}  // namespace

task<client_result<PartitionSizes>> fetch_partition_sizes(client::Cluster& cluster,
                                                          const std::vector<TopicMetadata>& topics) {
  PartitionSizes sizes;
  MOLDAU_CO_CHECK(co_await add_offsets(cluster, topics, sizes));
  co_await add_log_sizes(cluster, topics, sizes);
  co_return sizes;
}

boost::json::object topic_json(const TopicMetadata& topic, const PartitionSizes& sizes) {
  boost::json::array partitions;
  for (size_t i = 0; i < topic.partitions.size(); ++i) {
    const auto& partition = topic.partitions[i];
    const auto found = sizes.find({topic.name, static_cast<int32_t>(i)});
    const PartitionSize size = found == sizes.end() ? PartitionSize{} : found->second;
    partitions.push_back(boost::json::object{{"partition", i},
                                             {"leader", number_or_null(partition.leader_id)},
                                             {"replicas", list_of(partition.replicas)},
                                             {"isr", list_of(partition.isr)},
                                             {"start_offset", number_or_null(size.count.start_offset)},
                                             {"end_offset", number_or_null(size.count.end_offset)},
                                             {"records", number_or_null(size.count.records)},
                                             {"records_is_estimate", size.count.is_estimate},
                                             {"size_bytes", number_or_null(size.size_bytes)}});
  }
  return {{"topic", topic.name},
          {"id", topic.id.to_string()},
          {"internal", topic.is_internal},
          {"partitions", std::move(partitions)}};
}

task<std::unordered_map<const metadata::Topic*, int64_t>> fetch_topic_bytes(client::Cluster& cluster,
                                                                            const metadata::MetadataImage& image) {
  std::unordered_map<const metadata::Topic*, int64_t> bytes_by_topic;
  for (const auto& [id, broker] : image.brokers) {
    if (broker->fenced) continue;
    protocol::DescribeLogDirsRequest request;
    request.topics.reset();
    const auto add_size = [&, leader = id](const std::string& name, int32_t index, int64_t bytes) {
      const metadata::Topic* topic = image.find_topic(name);
      const metadata::Partition* partition = topic == nullptr ? nullptr : topic->find(index);
      if (partition != nullptr && partition->leader == leader) bytes_by_topic[topic] += bytes;
    };
    co_await visit_log_sizes(cluster, id, std::move(request), add_size);
  }
  co_return bytes_by_topic;
}

}  // namespace moldau::console
