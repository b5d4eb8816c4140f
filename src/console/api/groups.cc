#include <boost/json/array.hpp>
#include <map>
#include <ranges>
#include <set>

#include "client/admin/configs.h"
#include "client/admin/nodes.h"
#include "console/api/handlers.h"
#include "tooling/group_lag.h"
#include "tooling/group_output.h"
#include "tooling/seek_plan.h"
#include "tooling/settings.h"

namespace moldau::console {

namespace {

using client::TopicPartition;

struct LogOffsets {
  int64_t start = -1;
  int64_t end = -1;
};

task<client_result<std::map<TopicPartition, LogOffsets>>> fetch_log_offsets(
    client::Cluster& cluster, const std::vector<client::GroupWithOffsets>& groups) {
  std::map<TopicPartition, LogOffsets> log_offsets;
  for (const auto& group : groups)
    for (const auto& committed : group.offsets) log_offsets[committed.partition];
  std::vector<client::OffsetQuery> queries;
  for (const auto& [partition, unused] : log_offsets) {
    queries.push_back({partition, client::earliest_offset});
    queries.push_back({partition, client::latest_offset});
  }
  MOLDAU_CO_TRY(const auto found, co_await client::find_offsets(cluster, queries));
  for (size_t i = 0; i < found.size(); ++i)
    if (!found[i].error)
      (queries[i].timestamp == client::earliest_offset ? log_offsets[found[i].partition].start
                                                       : log_offsets[found[i].partition].end) = found[i].offset;
  co_return log_offsets;
}

boost::json::object summary(const client::GroupWithOffsets& group,
                            const std::map<TopicPartition, LogOffsets>& log_offsets) {
  std::set<std::string> topics;
  int64_t lag = 0;
  for (const auto& committed : group.offsets) {
    topics.insert(committed.partition.topic);
    const LogOffsets& log = log_offsets.at(committed.partition);
    if (committed.lag)
      lag += std::max<int64_t>(0, *committed.lag);
    else if (log.end >= 0)
      lag += std::max<int64_t>(0, log.end - std::max(committed.offset, log.start));
  }
  for (const auto& member : group.description.members) topics.insert(member.topics.begin(), member.topics.end());
  return {{"group", group.description.id},
          {"state", group.description.state},
          {"type", group.description.type},
          {"members", group.error ? boost::json::value() : boost::json::value(group.description.members.size())},
          {"topics", boost::json::array(topics.begin(), topics.end())},
          {"lag", group.error ? boost::json::value() : boost::json::value(lag)}};
}

client_result<tooling::SeekTarget> parse_seek_target(const ApiRequest& request) {
  using enum tooling::SeekTarget::Kind;
  static const std::map<std::string, tooling::SeekTarget::Kind> kinds{
      {"earliest", earliest}, {"latest", latest}, {"offset", offset}, {"time", time}, {"by", shift}};
  const auto kind = kinds.find(request.body_string("to").value_or(""));
  if (kind == kinds.end()) return fail(bad_request("'to' must be one of earliest, latest, offset, time or by"));
  const auto* value = request.body.if_contains("value");
  const bool needs_value = kind->second != earliest && kind->second != latest;
  if (needs_value && (value == nullptr || !value->is_int64())) return fail(bad_request("'value' must be an integer"));
  return tooling::SeekTarget{kind->second, needs_value ? value->get_int64() : 0};
}

}  // namespace

task<ApiResult> list_groups(client::Cluster& cluster, const ApiRequest&) {
  MOLDAU_CO_TRY(const auto description, co_await client::describe_cluster(cluster));
  std::vector<client::GroupWithOffsets> groups;
  for (const auto& broker : description.brokers) {
    if (broker.is_fenced) continue;
    MOLDAU_CO_TRY(auto broker_groups, co_await client::groups_coordinated_by(cluster, broker.id));
    std::ranges::move(broker_groups, std::back_inserter(groups));
  }
  MOLDAU_CO_TRY(const auto topics, co_await cluster.all_topics());
  cluster.cache_topics(topics);
  MOLDAU_CO_TRY(const auto log_offsets, co_await fetch_log_offsets(cluster, groups));
  boost::json::array list;
  for (const auto& group : groups) list.push_back(summary(group, log_offsets));
  co_return boost::json::value(std::move(list));
}

task<ApiResult> show_group(client::Cluster& cluster, const ApiRequest& request) {
  MOLDAU_CO_TRY(const auto group, co_await client::describe_group(cluster, request.path[1]));
  MOLDAU_CO_TRY(const auto lags, co_await tooling::group_lag(cluster, group));
  boost::json::object json = tooling::group_json(group, lags);
  std::set<std::string> names;
  for (const tooling::PartitionLag& lag : lags) names.insert(lag.partition.topic);
  std::vector<std::string> unauthorized;
  const auto settings =
      co_await client::describe_topic_configs(cluster, {names.begin(), names.end()}, {"retention.ms"}, &unauthorized);
  for (size_t i = 0; settings && i < lags.size(); ++i) {
    const auto topic = settings->find(lags[i].partition.topic);
    if (topic == settings->end() || lags[i].age_ms <= 0 || lags[i].is_remote) continue;
    const auto retention_ms = client::config_as_number(topic->second, "retention.ms");
    if (!retention_ms || *retention_ms < 0) continue;
    // Time until retention can delete the group's oldest unconsumed record.
    json["partitions"].get_array()[i].get_object()["seconds_to_loss"] =
        std::max<int64_t>(0, *retention_ms - lags[i].age_ms) / 1000;
  }
  co_return boost::json::value(std::move(json));
}

task<ApiResult> reset_group_offsets(client::Cluster& cluster, const ApiRequest& request) {
  const std::string& group = request.path[1];
  MOLDAU_CO_TRY(const tooling::SeekTarget target, parse_seek_target(request));
  std::vector<tooling::PartitionList> lists;
  if (const auto topic = request.body_string("topic"); topic && !topic->empty()) {
    auto list = tooling::parse_partition_list(*topic);
    if (!list) co_return fail(bad_request("'topic' must have the form orders or orders:0,2"));
    lists.push_back(std::move(*list));
  }
  MOLDAU_CO_TRY(const auto moves, co_await tooling::plan_seek(cluster, group, target, std::move(lists)));
  const auto* dry_run = request.body.if_contains("dry_run");
  const bool is_dry_run = dry_run != nullptr && dry_run->is_bool() && dry_run->get_bool();
  if (!is_dry_run) MOLDAU_CO_CHECK(co_await tooling::seek_group(cluster, group, moves));
  co_return boost::json::value(
      boost::json::object{{"group", group}, {"dry_run", is_dry_run}, {"offsets", tooling::offset_changes_json(moves)}});
}

task<ApiResult> show_group_settings(client::Cluster& cluster, const ApiRequest& request) {
  MOLDAU_CO_TRY(const auto settings, co_await client::fetch_group_config(cluster, request.path[1]));
  co_return boost::json::value(tooling::settings_json(std::views::values(settings)));
}

task<ApiResult> alter_group(client::Cluster& cluster, const ApiRequest& request) {
  MOLDAU_CO_TRY(auto changes, parse_config_changes(request));
  if (changes.empty()) co_return fail(bad_request("the request body contains no settings"));
  MOLDAU_CO_CHECK(co_await client::alter_group_configs(cluster, request.path[1], std::move(changes)));
  co_return boost::json::value(boost::json::object{{"group", request.path[1]}});
}

task<ApiResult> delete_group(client::Cluster& cluster, const ApiRequest& request) {
  MOLDAU_CO_CHECK(co_await client::delete_group(cluster, request.path[1]));
  co_return boost::json::value(boost::json::object{{"group", request.path[1]}});
}

}  // namespace moldau::console
