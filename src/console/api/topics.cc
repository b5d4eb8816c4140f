#include "client/admin/topics.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <limits>

#include "client/admin/nodes.h"
#include "console/api/handlers.h"
#include "console/api/topic_sizes.h"
#include "tooling/settings.h"
#include "tooling/topic_schedule.h"
#include "tooling/topic_tiers.h"

namespace moldau::console {

namespace {

using client::TopicMetadata;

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
  MOLDAU_CO_TRY(const PartitionSizes sizes, co_await fetch_partition_sizes(cluster, topics));
  boost::json::array list;
  for (const TopicMetadata& topic : topics) list.push_back(topic_json(topic, sizes));
  co_return boost::json::value(std::move(list));
}

task<ApiResult> show_topic(client::Cluster& cluster, const ApiRequest& request) {
  const std::string name = request.path[1];
  MOLDAU_CO_TRY(const auto topic, co_await cluster.topic(name, false, false));
  const std::vector<TopicMetadata> topics{*topic};
  MOLDAU_CO_TRY(const PartitionSizes sizes, co_await fetch_partition_sizes(cluster, topics));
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
