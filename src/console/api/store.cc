// The object store of tiered storage, as this node sees it. No request of the Kafka protocol reports on it, so the
// figures come from the node's own metrics. They require the permission to describe the broker's configs.
#include <fmt/format.h>

#include <boost/json/array.hpp>
#include <chrono>
#include <future>
#include <map>

#include "client/admin/backup.h"
#include "client/admin/configs.h"
#include "console/api/handlers.h"
#include "metadata/config/tiering_config.h"
#include "server/node.h"

namespace moldau::console {

namespace {

task<client_result<>> authorize_store(client::Cluster& cluster, server::Node& node) {
  const int32_t id = node.broker().replicas.config.node_id.value();
  const std::vector<std::string> names{"moldau.remote.store"};
  MOLDAU_CO_CHECK(co_await client::describe_broker_configs(cluster, id, names));
  co_return client_result<>{};
}

boost::json::array tiering_problems(const server::Node& node) {
  boost::json::array found;
  constexpr std::string_view prefix = "tiered storage: ";
  for (const std::string& problem : node.problems())
    if (problem.starts_with(prefix))
      found.emplace_back(problem.substr(prefix.size()));
    else if (problem.contains("remote.storage.enable"))
      found.emplace_back(problem);
  return found;
}

// Blocks. Returns nothing if the shards do not respond in time.
std::vector<MetricFamily> measure_node(server::Node& node) {
  if (!node.is_ready()) return {};
  std::promise<std::vector<MetricFamily>> promise;
  std::future<std::vector<MetricFamily>> future = promise.get_future();
  node.measure([promise = std::move(promise)](std::optional<server::Node::Measurements> measurements) mutable {
    promise.set_value(measurements ? std::move(measurements->others) : std::vector<MetricFamily>{});
  });
  if (future.wait_for(std::chrono::seconds(2)) != std::future_status::ready) return {};
  return future.get();
}

// Adds the moldau_remote_* metrics under the rest of their names: those with labels to "requests" and "partitions".
void add_remote_metrics(boost::json::object& json, const std::vector<MetricFamily>& families) {
  constexpr std::string_view prefix = "moldau_remote_";
  boost::json::object requests;
  boost::json::object totals;
  std::map<MetricLabels, boost::json::object> by_partition;
  for (const MetricFamily& family : families) {
    if (!family.name.starts_with(prefix)) continue;
    const std::string name = family.name.substr(prefix.size());
    for (const MetricSample& sample : family.samples)
      if (sample.labels.empty())
        totals[name] = sample.value;
      else if (name == "requests_total")
        requests[sample.labels.front().second] = sample.value;
      else
        by_partition[sample.labels][name] = sample.value;
  }
  boost::json::array partitions;
  for (auto& [labels, partition] : by_partition) {
    for (const auto& [label, value] : labels) partition[label] = value;
    partitions.push_back(std::move(partition));
  }
  json["requests"] = std::move(requests);
  json["totals"] = std::move(totals);
  json["partitions"] = std::move(partitions);
}

boost::json::object backup_json(const client::BackupStatus& status) {
  return {{"coordinator", status.coordinator_id},
          {"interval_ms", status.interval_ms},
          {"complete_point_ms", status.complete_point_timestamp},
          {"age_ms", status.complete_point_age_ms},
          {"is_outdated", status.complete_point_age_ms > status.max_age_ms},
          {"lack_count", status.lack_count},
          {"lacks", boost::json::array(status.lacks.begin(), status.lacks.end())},
          {"last_error", status.last_error}};
}

}  // namespace

bool has_store(server::Node& node) {
  const replicas::Replicas& replicas = node.broker().replicas;
  return replicas.config.is_broker && metadata::tiering_config(replicas.static_config).value().store.has_value();
}

task<ApiResult> show_store_problems(client::Cluster& cluster, const ApiRequest& request) {
  MOLDAU_CO_CHECK(co_await authorize_store(cluster, *request.node));
  co_return boost::json::value(tiering_problems(*request.node));
}

task<ApiResult> show_store(client::Cluster& cluster, const ApiRequest& request) {
  server::Node& node = *request.node;
  MOLDAU_CO_CHECK(co_await authorize_store(cluster, node));
  const replicas::Replicas& replicas = node.broker().replicas;
  boost::json::object json{{"broker", replicas.config.node_id.value()}, {"problems", tiering_problems(node)}};
  if (!has_store(node)) co_return boost::json::value(std::move(json));
  std::vector<MetricFamily> families;
  co_await cluster.environment().run_off_shard([&] { families = measure_node(node); });
  if (families.empty())
    co_return fail(client::Error{.kind = client::Error::Kind::timed_out, .message = "the node is busy"});
  const metadata::TieringConfig config = metadata::tiering_config(replicas.static_config).value();
  const metadata::RemoteStoreConfig& store = *config.store;
  json["location"] = store.directory.empty() ? fmt::format("s3://{}/{}", store.bucket, store.prefix)
                     : store.prefix.empty()  ? store.directory
                                             : fmt::format("{}/{}", store.directory, store.prefix);
  json["endpoint"] = store.endpoint.substr(store.endpoint.rfind('@') + 1);  // without a user and password
  json["read_only"] = config.is_read_only;
  json["cache_limit_bytes"] = config.cache_bytes;
  json["uptime_ms"] = request.node_uptime_ms;
  add_remote_metrics(json, families);
  if (const auto backup = co_await client::describe_backup(cluster); !backup)
    json["backup"] = boost::json::object{{"error", backup.error().message}};
  else if (*backup)
    json["backup"] = backup_json(**backup);
  co_return boost::json::value(std::move(json));
}

}  // namespace moldau::console
