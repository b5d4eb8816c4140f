#include <boost/json/array.hpp>
#include <ranges>

#include "base/text.h"
#include "client/admin/configs.h"
#include "client/admin/log_directories.h"
#include "client/admin/nodes.h"
#include "console/api/handlers.h"
#include "doctor/collect_snapshot.h"
#include "doctor/rebalances.h"
#include "tooling/decoded_records.h"
#include "tooling/doctor_report.h"
#include "tooling/settings.h"

namespace moldau::console {

namespace {

// The doctor samples the cluster state twice, `observation_ms` apart, so a doctor request takes at least that long.
constexpr doctor::CollectorOptions doctor_options{
    .observation_ms = 2'000, .sample_max_bytes = 8 << 20, .sample_max_ms = 4'000};

task<boost::json::array> directories_of(client::Cluster& cluster, int32_t broker) {
  boost::json::array json;
  const auto directories = co_await client::describe_broker_log_dirs(cluster, broker);
  if (!directories) co_return json;
  for (const auto& directory : *directories) {
    int64_t size_bytes = 0;
    for (const auto& replica : directory.replicas) size_bytes += replica.size_bytes;
    json.push_back(boost::json::object{{"path", directory.path},
                                       {"offline", directory.error != protocol::ErrorCode::none},
                                       {"size_bytes", size_bytes},
                                       {"total_bytes", number_or_null(directory.total_bytes)},
                                       {"usable_bytes", number_or_null(directory.usable_bytes)}});
  }
  co_return json;
}

std::string_view cause_name(doctor::RebalanceCause cause) {
  using enum doctor::RebalanceCause;
  switch (cause) {
    case joined:
      return "joined";
    case left:
      return "left";
    case rejoined:
      return "came back";
    case poll_timeout:
      return "poll timeout";
    case unchanged:
      return "unchanged";
  }
  MOLDAU_UNREACHABLE("unknown rebalance cause");
}

boost::json::object rebalances_json(const doctor::ClusterSnapshot& snapshot) {
  boost::json::object by_group;
  for (const auto& [id, group] : snapshot.groups) {
    boost::json::array list;
    for (const doctor::Rebalance& rebalance : doctor::rebalances_of(group))
      list.push_back(boost::json::object{{"time", rebalance.time_ms},
                                         {"cause", cause_name(rebalance.cause)},
                                         {"client", rebalance.member.client_id},
                                         {"host", rebalance.member.host}});
    if (!list.empty()) by_group[id] = std::move(list);
  }
  return by_group;
}

}  // namespace

task<ApiResult> show_cluster(client::Cluster& cluster, const ApiRequest&) {
  MOLDAU_CO_TRY(const auto description, co_await client::describe_cluster(cluster));
  const auto quorum = co_await client::describe_quorum(cluster);  // requires a cluster ACL
  boost::json::array brokers;
  for (const client::BrokerDescription& broker : description.brokers) {
    auto directories = broker.is_fenced ? boost::json::array() : co_await directories_of(cluster, broker.id);
    brokers.push_back(boost::json::object{{"broker", broker.id},
                                          {"host", broker.host},
                                          {"port", broker.port},
                                          {"rack", broker.rack ? boost::json::value(*broker.rack) : nullptr},
                                          {"fenced", broker.is_fenced},
                                          {"directories", std::move(directories)}});
  }
  co_return boost::json::value(boost::json::object{{"cluster", description.id},
                                                   {"controller", quorum ? number_or_null(quorum->leader_id) : nullptr},
                                                   {"brokers", std::move(brokers)}});
}

task<ApiResult> show_broker_settings(client::Cluster& cluster, const ApiRequest& request) {
  const int32_t id = parse_number<int32_t>(request.path[1]).value_or(-1);
  if (id < 0) co_return fail(bad_request("the broker id must be a number"));
  MOLDAU_CO_TRY(const auto entries, co_await client::describe_broker_configs(cluster, id, std::nullopt));
  co_return boost::json::value(
      boost::json::object{{"broker", id}, {"settings", tooling::settings_json(std::views::values(entries))}});
}

task<ApiResult> show_balance(client::Cluster& cluster, const ApiRequest&) {
  constexpr size_t max_listed_moves = 100;
  doctor::ClusterSnapshot snapshot;
  MOLDAU_CO_TRY(snapshot.balance, co_await doctor::collect_balance(cluster));
  doctor::Findings findings;
  co_await cluster.environment().run_off_shard([&] {
    findings = doctor::find_disk_problems(snapshot);
    for (doctor::Finding& finding : doctor::find_imbalance(snapshot)) findings.push_back(std::move(finding));
  });
  boost::json::array moves;
  for (const balancer::Partition& partition : snapshot.balance.model.partitions)
    if (partition.is_moving() && moves.size() < max_listed_moves)
      moves.push_back(
          boost::json::object{{"topic", partition.id.topic},
                              {"partition", partition.id.index},
                              {"adding", boost::json::array(partition.adding.begin(), partition.adding.end())},
                              {"removing", boost::json::array(partition.removing.begin(), partition.removing.end())},
                              {"size_bytes", partition.size_bytes},
                              {"copied_percent", partition.copied_percent()}});
  co_return boost::json::value(boost::json::object{
      {"findings", tooling::doctor_json(snapshot, findings).at("findings")}, {"moves", std::move(moves)}});
}

task<ApiResult> run_doctor(client::Cluster& cluster, const ApiRequest& request) {
  MOLDAU_CO_TRY(const auto snapshot, co_await doctor::collect_snapshot(cluster, doctor_options));
  doctor::Findings findings = doctor::diagnose(snapshot);
  co_await tooling::add_decoded_evidence(cluster, *request.codec, findings);
  boost::json::object json = tooling::doctor_json(snapshot, findings);
  json["rebalances"] = rebalances_json(snapshot);
  co_return boost::json::value(std::move(json));
}

}  // namespace moldau::console
