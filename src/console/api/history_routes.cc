// The data of the charts. Each response has "times" (Unix seconds), and arrays with a value or null for each time.
//
// The history changes whenever a handler waits, so each handler reads it only after its last request.
#include <algorithm>
#include <cmath>

#include "client/groups/groups.h"
#include "console/api/handlers.h"
#include "console/api/history_json.h"
#include "console/api/visibility.h"
#include "protocol/topic_name.h"
#include "server/node.h"

namespace moldau::console {

namespace {

constexpr size_t max_lag_lines = 4;

// The sum of some series.
class SeriesSum {
 public:
  explicit SeriesSum(const History& history) : first_point_(history.first_point()), sums_(history.totals().size()) {}

  SeriesSum& add(const Series& series) {
    series.add_to(sums_, first_point_);
    return *this;
  }
  [[nodiscard]] boost::json::array json() const {
    boost::json::array values;
    for (const float sum : sums_) values.push_back(figure_json(sum));
    return values;
  }

 private:
  int64_t first_point_;
  std::vector<float> sums_;
};

template <class FigureOf>
boost::json::array totals_json(const History& history, FigureOf figure_of) {
  boost::json::array values;
  for (const History::Totals& totals : history.totals()) values.push_back(figure_json(std::invoke(figure_of, totals)));
  return values;
}

// A sum of zero from an incomplete sample says nothing, and would look like a lag that has vanished.
template <class Figure>
boost::json::array sums_json(const History& history, Figure History::Totals::* sum) {
  return totals_json(history, [sum](const History::Totals& totals) {
    return totals.is_complete || totals.*sum != 0 ? totals.*sum : unknown_value;
  });
}

boost::json::object latency_json(const History& history, History::Latency History::Totals::* api) {
  return {{"median", totals_json(history, [api](const History::Totals& totals) { return (totals.*api).median; })},
          {"p99", totals_json(history, [api](const History::Totals& totals) { return (totals.*api).p99; })}};
}

boost::json::object time_axis_json(client::Cluster& cluster, const ApiRequest& request) {
  const History& history = *request.history;
  const int64_t now_ms = cluster.environment().wall_clock_ms();
  const int64_t boot_ms = now_ms - cluster.environment().uptime_ms();
  boost::json::array times;
  boost::json::array incomplete;
  for (const History::Totals& totals : history.totals()) {
    times.push_back((boot_ms + totals.time_ms) / 1000);
    if (!totals.is_complete) incomplete.push_back(times.back());
  }
  return {{"now", now_ms / 1000},
          {"max_series", History::max_series},
          {"incomplete_times", std::move(incomplete)},
          {"times", std::move(times)}};
}

// The totals of a user who may not describe the cluster.
task<ApiResult> show_visible_history(client::Cluster& cluster, const ApiRequest& request) {
  const History& history = *request.history;
  MOLDAU_CO_TRY(const VisibleNames topics, co_await visible_topics(cluster, request));
  const auto counts = [&topics](const std::string& topic) {
    return topics.contains(topic) && !protocol::is_internal_topic(topic);
  };
  // Without DESCRIBE on the cluster, ListGroups returns exactly the groups that the user may describe.
  MOLDAU_CO_TRY(const auto listed, co_await client::list_groups(cluster));
  SeriesSum produced(history);
  SeriesSum consumed(history);
  SeriesSum lag(history);
  for (const auto& [name, topic] : history.topics())
    if (counts(name)) produced.add(topic.produced);
  for (const client::GroupListing& group : listed.groups) {
    const History::Readers* readers = history.find_group(group.id);
    if (readers == nullptr) continue;
    for (const auto& [topic, reader] : *readers) {
      if (!counts(topic)) continue;
      consumed.add(reader.consumed);
      lag.add(reader.lag);
    }
  }
  boost::json::object json = time_axis_json(cluster, request);
  json["whole_cluster"] = false;
  json["produced"] = produced.json();
  json["consumed"] = consumed.json();
  json["lag"] = lag.json();
  co_return boost::json::value(std::move(json));
}

}  // namespace

task<ApiResult> show_history(client::Cluster& cluster, const ApiRequest& request) {
  MOLDAU_CO_TRY(const bool sees_cluster, co_await may_describe_cluster(cluster, request));
  if (!sees_cluster) co_return co_await show_visible_history(cluster, request);
  const History& history = *request.history;
  boost::json::object json = time_axis_json(cluster, request);
  json["whole_cluster"] = true;
  json["produced"] = sums_json(history, &History::Totals::produced);
  json["consumed"] = sums_json(history, &History::Totals::consumed);
  json["lag"] = sums_json(history, &History::Totals::lag);
  json["broker"] = request.node->broker().config.node_id.value();
  json["produce_ms"] = latency_json(history, &History::Totals::produce);
  json["fetch_ms"] = latency_json(history, &History::Totals::fetch);
  co_return boost::json::value(std::move(json));
}

task<ApiResult> show_topic_history(client::Cluster& cluster, const ApiRequest& request) {
  const History& history = *request.history;
  const std::string& name = request.path[2];
  MOLDAU_CO_CHECK(co_await cluster.topic(name, false, false));
  std::vector<std::string> ids;
  for (const auto& [id, readers] : history.groups())
    if (readers.contains(name)) ids.push_back(id);
  MOLDAU_CO_TRY(const VisibleNames groups, co_await visible_groups(cluster, request, ids));

  SeriesSum produced(history);
  SeriesSum consumed(history);
  if (const History::Topic* topic = history.find_topic(name)) produced.add(topic->produced);
  std::vector<std::pair<std::string, const Series*>> lags;
  for (const std::string& id : ids) {
    const History::Readers* readers = history.find_group(id);
    if (readers == nullptr || !readers->contains(name) || !groups.contains(id)) continue;
    consumed.add(readers->at(name).consumed);
    lags.emplace_back(id, &readers->at(name).lag);
  }
  boost::json::object json = time_axis_json(cluster, request);
  json["groups"] = lags.size();
  std::ranges::sort(lags, {},
                    [](const auto& lag) { return std::pair(-lag.second->weight(), std::string_view(lag.first)); });
  lags.resize(std::min(lags.size(), max_lag_lines));
  std::ranges::sort(lags);  // so that a group keeps its color
  boost::json::array lines;
  for (const auto& [id, series] : lags)
    lines.push_back(boost::json::object{{"group", id}, {"lag", SeriesSum(history).add(*series).json()}});
  json["produced"] = produced.json();
  json["consumed"] = consumed.json();
  json["lags"] = std::move(lines);
  co_return boost::json::value(std::move(json));
}

task<ApiResult> show_group_history(client::Cluster& cluster, const ApiRequest& request) {
  const History& history = *request.history;
  const std::string& id = request.path[2];
  const std::vector<std::string> ids{id};
  MOLDAU_CO_TRY(const VisibleNames groups, co_await visible_groups(cluster, request, ids));
  if (!groups.contains(id))
    co_return fail(
        client::server_error(protocol::ErrorCode::group_authorization_failed, "cannot describe group " + id));
  MOLDAU_CO_TRY(const VisibleNames topics, co_await visible_topics(cluster, request));
  SeriesSum produced(history);
  SeriesSum consumed(history);
  SeriesSum lag(history);
  if (const History::Readers* readers = history.find_group(id)) {
    for (const auto& [name, reader] : *readers) {
      const History::Topic* topic = history.find_topic(name);
      if (topic == nullptr || !topics.contains(name)) continue;
      produced.add(topic->produced);
      consumed.add(reader.consumed);
      lag.add(reader.lag);
    }
  }
  boost::json::object json = time_axis_json(cluster, request);
  json["produced"] = produced.json();
  json["consumed"] = consumed.json();
  json["lag"] = lag.json();
  co_return boost::json::value(std::move(json));
}

}  // namespace moldau::console
