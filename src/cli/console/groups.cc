#include <boost/json/array.hpp>
#include <map>
#include <ranges>
#include <set>

#include "cli/console/handlers.h"
#include "cli/group_lag.h"
#include "cli/group_output.h"
#include "cli/seek_plan.h"
#include "cli/settings.h"
#include "client/configs.h"
#include "client/nodes.h"

namespace moldau::cli::console {

namespace {

using client::TopicPartition;

struct Ends {
  int64_t start = -1;
  int64_t end = -1;
};

task<client_result<std::map<TopicPartition, Ends>>> ends_of(client::Cluster& cluster,
                                                            const std::vector<client::CoordinatedGroup>& groups) {
  std::map<TopicPartition, Ends> ends;
  for (const auto& group : groups)
    for (const auto& committed : group.offsets) ends[committed.partition];
  std::vector<client::OffsetQuery> queries;
  for (const auto& [partition, unknown] : ends) {
    queries.push_back({partition, client::earliest_offset});
    queries.push_back({partition, client::latest_offset});
  }
  MOLDAU_CO_TRY(const auto found, co_await client::find_offsets(cluster, queries));
  for (size_t i = 0; i < found.size(); ++i)
    if (!found[i].error)
      (queries[i].timestamp == client::earliest_offset ? ends[found[i].partition].start
                                                       : ends[found[i].partition].end) = found[i].offset;
  co_return ends;
}

boost::json::object summary(const client::CoordinatedGroup& group, const std::map<TopicPartition, Ends>& ends) {
  std::set<std::string> topics;
  int64_t lag = 0;
  for (const auto& committed : group.offsets) {
    topics.insert(committed.partition.topic);
    const Ends& log = ends.at(committed.partition);
    if (committed.left)
      lag += std::max<int64_t>(0, *committed.left);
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

client_result<SeekTarget> target_in(const Question& question) {
  using enum SeekTarget::Kind;
  static const std::map<std::string, SeekTarget::Kind> kinds{
      {"earliest", earliest}, {"latest", latest}, {"offset", offset}, {"time", time}, {"by", shift}};
  const auto kind = kinds.find(question.text("to").value_or(""));
  if (kind == kinds.end()) return fail(invalid_question("'to' must be one of earliest, latest, offset, time or by"));
  const auto* value = question.body.if_contains("value");
  const bool needs_value = kind->second != earliest && kind->second != latest;
  if (needs_value && (value == nullptr || !value->is_int64()))
    return fail(invalid_question("'value' must be an integer"));
  return SeekTarget{kind->second, needs_value ? value->get_int64() : 0};
}

}  // namespace

task<Reply> list_groups(client::Cluster& cluster, const Question&) {
  MOLDAU_CO_TRY(const auto described, co_await client::describe_cluster(cluster));
  std::vector<client::CoordinatedGroup> groups;
  for (const auto& broker : described.brokers) {
    if (broker.is_fenced) continue;
    MOLDAU_CO_TRY(auto some, co_await client::groups_coordinated_by(cluster, broker.id));
    std::ranges::move(some, std::back_inserter(groups));
  }
  MOLDAU_CO_TRY(const auto topics, co_await cluster.all_topics());
  cluster.remember(topics);
  MOLDAU_CO_TRY(const auto ends, co_await ends_of(cluster, groups));
  boost::json::array list;
  for (const auto& group : groups) list.push_back(summary(group, ends));
  co_return boost::json::value(std::move(list));
}

task<Reply> show_group(client::Cluster& cluster, const Question& question) {
  MOLDAU_CO_TRY(const auto group, co_await client::describe_group(cluster, question.path[1]));
  MOLDAU_CO_TRY(const auto lags, co_await group_lag(cluster, group));
  boost::json::object json = group_json(group, lags);
  std::set<std::string> names;
  for (const PartitionLag& lag : lags) names.insert(lag.partition.topic);
  std::vector<std::string> refused;
  const auto settings =
      co_await client::configs_of_topics(cluster, {names.begin(), names.end()}, {"retention.ms"}, &refused);
  for (size_t i = 0; settings && i < lags.size(); ++i) {
    const auto topic = settings->find(lags[i].partition.topic);
    if (topic == settings->end() || lags[i].age_ms <= 0) continue;
    const auto retention_ms = client::number_in(topic->second, "retention.ms");
    if (!retention_ms || *retention_ms < 0) continue;
    // Time until retention can delete the group's oldest unconsumed record.
    json["partitions"].get_array()[i].get_object()["seconds_to_loss"] =
        std::max<int64_t>(0, *retention_ms - lags[i].age_ms) / 1000;
  }
  co_return boost::json::value(std::move(json));
}

task<Reply> move_group(client::Cluster& cluster, const Question& question) {
  const std::string& group = question.path[1];
  MOLDAU_CO_TRY(const SeekTarget target, target_in(question));
  std::vector<PartitionList> lists;
  if (const auto topic = question.text("topic"); topic && !topic->empty()) {
    auto list = parse_partition_list(*topic);
    if (!list) co_return fail(invalid_question("'topic' must have the form orders or orders:0,2"));
    lists.push_back(std::move(*list));
  }
  MOLDAU_CO_TRY(const auto moves, co_await plan_seek(cluster, group, target, std::move(lists)));
  const auto* dry_run = question.body.if_contains("dry_run");
  const bool is_dry_run = dry_run != nullptr && dry_run->is_bool() && dry_run->get_bool();
  if (!is_dry_run) MOLDAU_CO_CHECK(co_await seek_group(cluster, group, moves));
  co_return boost::json::value(
      boost::json::object{{"group", group}, {"dry_run", is_dry_run}, {"offsets", moves_json(moves)}});
}

task<Reply> show_group_settings(client::Cluster& cluster, const Question& question) {
  MOLDAU_CO_TRY(const auto settings, co_await client::configs_of_group(cluster, question.path[1]));
  co_return boost::json::value(settings_json(std::views::values(settings)));
}

task<Reply> change_group(client::Cluster& cluster, const Question& question) {
  MOLDAU_CO_TRY(auto changes, changes_in(question));
  if (changes.empty()) co_return fail(invalid_question("the request body contains no settings"));
  MOLDAU_CO_CHECK(co_await client::alter_group_configs(cluster, question.path[1], std::move(changes)));
  co_return boost::json::value(boost::json::object{{"group", question.path[1]}});
}

task<Reply> delete_group(client::Cluster& cluster, const Question& question) {
  MOLDAU_CO_CHECK(co_await client::delete_group(cluster, question.path[1]));
  co_return boost::json::value(boost::json::object{{"group", question.path[1]}});
}

}  // namespace moldau::cli::console
