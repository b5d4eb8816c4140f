// The list of groups, whole or one page at a time.
#include <boost/json/array.hpp>
#include <cmath>
#include <map>
#include <set>

#include "client/admin/nodes.h"
#include "client/groups/listed_groups.h"
#include "console/api/handlers.h"
#include "console/api/history.h"
#include "console/api/list_query.h"
#include "console/api/visibility.h"
#include "server/node.h"
#include "tooling/all_groups.h"

namespace moldau::console {

namespace {

// Up to this many groups are all described, so that a page is chosen by their current offsets. With more groups, the
// latest sample of the history chooses the page, and only that is described.
constexpr size_t max_described_groups = 500;

// The topics in which the groups have offsets, sorted by name.
std::vector<client::TopicMetadata> consumed_topics(const metadata::MetadataImage& image,
                                                   const std::vector<client::GroupWithOffsets>& groups) {
  std::set<std::string_view> names;
  for (const auto& group : groups)
    for (const auto& committed : group.offsets) names.insert(committed.partition.topic);
  std::vector<client::TopicMetadata> topics;
  for (const std::string_view name : names)
    if (const metadata::Topic* topic = image.find_topic(name)) topics.push_back(to_topic_metadata(*topic));
  return topics;
}

boost::json::object group_summary(const client::GroupWithOffsets& group, const tooling::GroupLag& lag) {
  std::set<std::string> topics;
  for (const auto& committed : group.offsets) topics.insert(committed.partition.topic);
  for (const auto& member : group.description.members) topics.insert(member.topics.begin(), member.topics.end());
  return {{"group", group.description.id},
          {"state", group.description.state},
          {"type", group.description.type},
          {"members", group.error ? boost::json::value() : boost::json::value(group.description.members.size())},
          {"topics", boost::json::array(topics.begin(), topics.end())},
          {"lag", lag.is_known ? boost::json::value(lag.total.records) : boost::json::value()},
          {"lag_is_estimate", lag.total.is_estimate}};
}

// Groups with their coordinators.
using ListedGroups = std::vector<std::pair<client::BrokerPtr, std::vector<client::GroupListing>>>;

// A broker that has just died is not fenced yet. With `unanswered`, it is added there instead of failing the list.
task<client_result<ListedGroups>> list_at_all_brokers(client::Cluster& cluster,
                                                      boost::json::array* unanswered = nullptr) {
  MOLDAU_CO_TRY(const auto description, co_await client::describe_cluster(cluster));
  ListedGroups listed;
  for (const auto& broker : description.brokers) {
    if (broker.is_fenced) continue;
    const auto add_groups = [](client::Cluster& from, int32_t id, ListedGroups& into) -> task<client_result<>> {
      MOLDAU_CO_TRY(const client::BrokerPtr connection, co_await from.broker(id));
      MOLDAU_CO_TRY(auto groups, co_await client::list_groups_at(connection));
      into.emplace_back(connection, std::move(groups));
      co_return client_result<>{};
    };
    const auto added = co_await add_groups(cluster, broker.id, listed);
    if (added) continue;
    if (unanswered == nullptr || added.error().kind == client::Error::Kind::server)
      co_return fail(client::Error(added.error()));
    unanswered->emplace_back(broker.id);
  }
  co_return listed;
}

task<client_result<boost::json::array>> summarize_groups(client::Cluster& cluster, const ApiRequest& request,
                                                         const ListedGroups& listed) {
  std::vector<client::GroupWithOffsets> groups;
  for (const auto& [broker, listings] : listed) {
    client::GroupBudget budget(cluster);
    MOLDAU_CO_TRY(auto described, co_await client::describe_listed_groups(broker, listings, budget,
                                                                          client::GroupDetail::members_and_offsets));
    std::ranges::move(described, std::back_inserter(groups));
  }
  const std::vector<client::TopicMetadata> topics = consumed_topics(*request.node->image(), groups);
  MOLDAU_CO_TRY(const auto lags, co_await tooling::total_lags(cluster, groups, topics));
  boost::json::array list;
  for (size_t i = 0; i < groups.size(); ++i) list.push_back(group_summary(groups[i], lags[i]));
  co_return list;
}

template <class Predicate>
size_t keep_groups(ListedGroups& listed, Predicate is_kept) {
  size_t count = 0;
  for (auto& [broker, groups] : listed) {
    std::vector<client::GroupListing> kept;
    for (client::GroupListing& group : groups)
      if (is_kept(group.id)) kept.push_back(std::move(group));
    groups = std::move(kept);
    count += groups.size();
  }
  return count;
}

// Keeps the groups of the page, by the latest sample.
void keep_sampled_page(ListedGroups& listed, const ListQuery& query, const History& history,
                       const VisibleNames& topics) {
  std::vector<ListRow> rows;
  for (const auto& [broker, groups] : listed) {
    for (const client::GroupListing& group : groups) {
      rows.push_back({.name = group.id});
      const History::Readers* readers = query.sort == "lag" ? history.find_group(group.id) : nullptr;
      if (readers == nullptr) continue;
      for (const auto& [topic, reader] : *readers)
        if (topics.contains(topic) && !std::isnan(reader.lag.latest()))
          rows.back().key += static_cast<double>(reader.lag.latest());
    }
  }
  std::unordered_set<std::string> page;
  for (const ListRow& row : select_page(std::move(rows), query)) page.emplace(row.name);
  keep_groups(listed, [&page](const std::string& id) { return page.contains(id); });
}

}  // namespace

task<ApiResult> list_groups(client::Cluster& cluster, const ApiRequest& request) {
  MOLDAU_CO_TRY(const ListedGroups listed, co_await list_at_all_brokers(cluster));
  MOLDAU_CO_TRY(auto list, co_await summarize_groups(cluster, request, listed));
  co_return boost::json::value(std::move(list));
}

task<ApiResult> list_group_page(client::Cluster& cluster, const ApiRequest& request) {
  static const std::vector<std::string_view> sort_keys{"name", "lag"};
  MOLDAU_CO_TRY(const ListQuery query, parse_list_query(request, sort_keys));
  const std::string topic(request.query_parameter("topic"));
  const History& history = *request.history;
  boost::json::array unanswered;
  MOLDAU_CO_TRY(ListedGroups listed, co_await list_at_all_brokers(cluster, &unanswered));
  size_t total = 0;
  for (const auto& [broker, groups] : listed) total += groups.size();
  size_t matching = total;
  if (!query.search.empty())
    matching = keep_groups(listed, [&query](const std::string& id) { return query.matches(id); });
  VisibleNames topics;
  if (matching > max_described_groups) {
    MOLDAU_CO_TRY(topics, co_await visible_topics(cluster, request));
    if (!topic.empty())
      matching = keep_groups(listed, [&](const std::string& id) {
        const History::Readers* readers = history.find_group(id);
        return topics.contains(topic) && readers != nullptr && readers->contains(topic);
      });
  }
  const bool is_sampled = matching > max_described_groups;
  if (is_sampled) keep_sampled_page(listed, query, history, topics);
  MOLDAU_CO_TRY(const boost::json::array described, co_await summarize_groups(cluster, request, listed));
  std::vector<ListRow> rows;
  for (size_t i = 0; i < described.size(); ++i) {
    const boost::json::object& group = described[i].get_object();
    const boost::json::array& consumed = group.at("topics").get_array();
    const auto is_wanted = [&topic](const boost::json::value& name) { return name.get_string() == topic; };
    if (!topic.empty() && std::ranges::none_of(consumed, is_wanted)) continue;
    const int64_t* lag = query.sort == "lag" ? group.at("lag").if_int64() : nullptr;
    rows.push_back(
        {.key = lag == nullptr ? 0 : static_cast<double>(*lag), .name = group.at("group").get_string(), .index = i});
  }
  if (is_sampled) {
    sort_page(rows, query);
  } else {
    matching = rows.size();
    rows = select_page(std::move(rows), query);
  }
  boost::json::array items;
  for (const ListRow& row : rows) items.push_back(described[row.index]);
  const auto is_unknown = [](const boost::json::value& group) { return group.at("lag").is_null(); };
  co_return boost::json::value(
      boost::json::object{{"total", total},
                          {"matching", matching},
                          {"has_unknown_lag", !unanswered.empty() || std::ranges::any_of(described, is_unknown)},
                          {"unanswered_brokers", unanswered},
                          {"items", std::move(items)}});
}

}  // namespace moldau::console
