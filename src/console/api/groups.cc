#include <boost/json/array.hpp>
#include <map>
#include <ranges>
#include <set>

#include "client/admin/configs.h"
#include "console/api/handlers.h"
#include "tooling/group_lag.h"
#include "tooling/group_output.h"
#include "tooling/seek_plan.h"
#include "tooling/settings.h"

namespace moldau::console {

namespace {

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
    if (topic == settings->end() || lags[i].unread.first_timestamp < 0 || lags[i].unread.is_first_remote) continue;
    const auto retention_ms = client::config_as_number(topic->second, "retention.ms");
    if (!retention_ms || *retention_ms < 0) continue;
    // Time until retention, which goes by timestamps, can delete the group's oldest unconsumed record.
    const int64_t age_ms = std::max<int64_t>(0, cluster.environment().wall_clock_ms() - lags[i].unread.first_timestamp);
    json["partitions"].get_array()[i].get_object()["seconds_to_loss"] =
        std::max<int64_t>(0, *retention_ms - age_ms) / 1000;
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
  const bool is_dry_run = request.body_flag("dry_run");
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
