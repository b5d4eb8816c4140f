#include "client/admin/topics.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <limits>
#include <map>

#include "client/admin/log_directories.h"
#include "client/admin/nodes.h"
#include "client/offsets.h"
#include "console/api/handlers.h"
#include "tooling/settings.h"
#include "tooling/topic_schedule.h"
#include "tooling/topic_tiers.h"

namespace moldau::console {

namespace {

using client::TopicMetadata;
using client::TopicPartition;

struct PartitionSize {
  int64_t start_offset = -1;
  int64_t end_offset = -1;
  int64_t size_bytes = -1;  // log size on the leader's disk
};
using Sizes = std::map<TopicPartition, PartitionSize>;

task<client_result<>> add_offsets(client::Cluster& cluster, const std::vector<TopicMetadata>& topics, Sizes& sizes) {
  cluster.cache_topics(topics);  // so that offset lookups do not wait for leader elections
  std::vector<client::OffsetQuery> queries;
  for (const TopicMetadata& topic : topics)
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      if (topic.partitions[i].leader_id < 0) continue;
      const TopicPartition partition{topic.name, static_cast<int32_t>(i)};
      queries.push_back({partition, client::earliest_offset});
      queries.push_back({partition, client::latest_offset});
    }
  MOLDAU_CO_TRY(const auto found, co_await client::find_offsets(cluster, queries));
  for (size_t i = 0; i < found.size(); ++i) {
    if (found[i].error) continue;
    PartitionSize& size = sizes[found[i].partition];
    (queries[i].timestamp == client::earliest_offset ? size.start_offset : size.end_offset) = found[i].offset;
  }
  co_return client_result<>{};
}

// Adds each partition's log size, using DescribeLogDirs, which requires a cluster ACL. Sizes that cannot be fetched
// remain -1.
task<void> add_log_sizes(client::Cluster& cluster, const std::vector<TopicMetadata>& topics, Sizes& sizes) {
  std::map<int32_t, std::vector<TopicPartition>> by_leader;
  for (const TopicMetadata& topic : topics)
    for (size_t i = 0; i < topic.partitions.size(); ++i)
      by_leader[topic.partitions[i].leader_id].push_back({topic.name, static_cast<int32_t>(i)});
  for (const auto& [broker, partitions] : by_leader) {
    if (broker < 0) continue;
    const auto directories = co_await client::describe_broker_log_dirs(cluster, broker);
    if (!directories) continue;
    std::map<TopicPartition, int64_t> bytes;
    for (const auto& directory : *directories)
      for (const auto& replica : directory.replicas)
        if (!replica.is_future) bytes[{replica.topic, replica.partition}] = replica.size_bytes;
    for (const TopicPartition& partition : partitions)
      if (const auto found = bytes.find(partition); found != bytes.end()) sizes[partition].size_bytes = found->second;
  }
}

boost::json::array list_of(const std::vector<int32_t>& ids) { return boost::json::array(ids.begin(), ids.end()); }

boost::json::object topic_json(const TopicMetadata& topic, const Sizes& sizes) {
  boost::json::array partitions;
  for (size_t i = 0; i < topic.partitions.size(); ++i) {
    const auto& partition = topic.partitions[i];
    const auto found = sizes.find({topic.name, static_cast<int32_t>(i)});
    const PartitionSize size = found == sizes.end() ? PartitionSize{} : found->second;
    partitions.push_back(boost::json::object{{"partition", i},
                                             {"leader", number_or_null(partition.leader_id)},
                                             {"replicas", list_of(partition.replicas)},
                                             {"isr", list_of(partition.isr)},
                                             {"start_offset", number_or_null(size.start_offset)},
                                             {"end_offset", number_or_null(size.end_offset)},
                                             {"size_bytes", number_or_null(size.size_bytes)}});
  }
  return {{"topic", topic.name},
          {"id", topic.id.to_string()},
          {"internal", topic.is_internal},
          {"partitions", std::move(partitions)}};
}

// Returns an integer field of the request body, or -1 if it is missing. Clamps the value, so that an out-of-range
// number cannot wrap around into the valid range.
template <class Number>
Number integer_field(const ApiRequest& request, std::string_view name) {
  const auto* found = request.body.if_contains(name);
  if (found == nullptr || !found->is_int64()) return -1;
  using Limits = std::numeric_limits<Number>;
  return static_cast<Number>(std::clamp<int64_t>(found->get_int64(), Limits::min(), Limits::max()));
}

}  // namespace

task<ApiResult> list_topics(client::Cluster& cluster, const ApiRequest&) {
  MOLDAU_CO_TRY(const auto topics, co_await cluster.all_topics());
  Sizes sizes;
  MOLDAU_CO_CHECK(co_await add_offsets(cluster, topics, sizes));
  co_await add_log_sizes(cluster, topics, sizes);
  boost::json::array list;
  for (const TopicMetadata& topic : topics) list.push_back(topic_json(topic, sizes));
  co_return boost::json::value(std::move(list));
}

task<ApiResult> show_topic(client::Cluster& cluster, const ApiRequest& request) {
  const std::string name = request.path[1];
  MOLDAU_CO_TRY(const auto topic, co_await cluster.topic(name, false, false));
  Sizes sizes;
  const std::vector<TopicMetadata> topics{*topic};
  MOLDAU_CO_CHECK(co_await add_offsets(cluster, topics, sizes));
  co_await add_log_sizes(cluster, topics, sizes);
  boost::json::object json = topic_json(*topic, sizes);
  const auto configs = co_await client::topic_configs(cluster, name);
  const auto* known_configs = configs ? &*configs : nullptr;
  const auto schedule = co_await tooling::describe_schedule(cluster, *topic, known_configs);
  if (schedule) json["schedule"] = tooling::schedule_json(*schedule);
  const auto tiers = co_await tooling::describe_tiers(cluster, *topic, known_configs);
  if (tiers) tooling::add_tiers_json(json, *tiers);
  if (!configs) {
    // A user with READ on a topic may still lack DESCRIBE_CONFIGS.
    if (configs.error().code != protocol::ErrorCode::topic_authorization_failed)
      co_return fail(client::Error(configs.error()));
    json["settings"] = nullptr;
    co_return boost::json::value(std::move(json));
  }
  json["settings"] = tooling::settings_json(*configs);
  co_return boost::json::value(std::move(json));
}

task<ApiResult> create_topic(client::Cluster& cluster, const ApiRequest& request) {
  const auto name = request.body_string("topic");
  if (!name || name->empty()) co_return fail(bad_request("the topic name is missing"));
  client::NewTopic topic{.name = *name,
                         .partitions = integer_field<int32_t>(request, "partitions"),
                         .replication_factor = integer_field<int16_t>(request, "replication_factor")};
  MOLDAU_CO_TRY(const auto changes, parse_config_changes(request));
  for (const client::ConfigChange& change : changes)
    if (change.value) topic.configs.emplace_back(change.name, *change.value);
  MOLDAU_CO_CHECK(co_await client::create_topic(cluster, std::move(topic)));
  co_return boost::json::value(boost::json::object{{"topic", *name}});
}

task<ApiResult> alter_topic(client::Cluster& cluster, const ApiRequest& request) {
  const std::string name = request.path[1];
  MOLDAU_CO_TRY(auto changes, parse_config_changes(request));
  if (!changes.empty()) MOLDAU_CO_CHECK(co_await client::alter_topic_configs(cluster, name, std::move(changes), false));
  if (const auto total = integer_field<int32_t>(request, "partitions"); total >= 0)
    MOLDAU_CO_CHECK(co_await client::set_partition_count(cluster, name, total, false));
  co_return boost::json::value(boost::json::object{{"topic", name}});
}

task<ApiResult> delete_topic(client::Cluster& cluster, const ApiRequest& request) {
  MOLDAU_CO_CHECK(co_await client::delete_topic(cluster, request.path[1]));
  co_return boost::json::value(boost::json::object{{"topic", request.path[1]}});
}

}  // namespace moldau::console
