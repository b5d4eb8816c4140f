#include <boost/json/array.hpp>
#include <ranges>

#include "cli/console/handlers.h"
#include "cli/doctor_report.h"
#include "cli/settings.h"
#include "client/configs.h"
#include "client/log_directories.h"
#include "client/nodes.h"
#include "doctor/examination.h"
#include "doctor/rebalances.h"

namespace moldau::cli::console {

namespace {

// The doctor collects state twice, so the observation interval is the minimum response time.
constexpr doctor::ExaminationOptions examination{
    .observation_ms = 2'000, .sample_max_bytes = 8 << 20, .sample_max_ms = 4'000};

task<boost::json::array> directories_of(client::Cluster& cluster, int32_t broker) {
  boost::json::array json;
  const auto directories = co_await client::log_directories_of(cluster, broker);
  if (!directories) co_return json;
  for (const auto& directory : *directories) {
    int64_t size_bytes = 0;
    for (const auto& replica : directory.replicas) size_bytes += replica.size_bytes;
    json.push_back(boost::json::object{{"path", directory.path},
                                       {"offline", directory.error != protocol::ErrorCode::none},
                                       {"size_bytes", size_bytes},
                                       {"total_bytes", known(directory.total_bytes)},
                                       {"usable_bytes", known(directory.usable_bytes)}});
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
    case came_back:
      return "came back";
    case poll_timeout:
      return "poll timeout";
    case unchanged:
      return "unchanged";
  }
  MOLDAU_UNREACHABLE("unknown rebalance cause");
}

boost::json::object rebalances_json(const doctor::Facts& facts) {
  boost::json::object by_group;
  for (const auto& [id, group] : facts.groups) {
    boost::json::array list;
    for (const doctor::Rebalance& one : doctor::rebalances_of(group))
      list.push_back(boost::json::object{{"time", one.time_ms},
                                         {"cause", cause_name(one.cause)},
                                         {"client", one.member.client_id},
                                         {"host", one.member.host}});
    if (!list.empty()) by_group[id] = std::move(list);
  }
  return by_group;
}

}  // namespace

task<Reply> show_cluster(client::Cluster& cluster, const Question&) {
  MOLDAU_CO_TRY(const auto described, co_await client::describe_cluster(cluster));
  const auto quorum = co_await client::describe_quorum(cluster);  // requires a cluster ACL
  boost::json::array brokers;
  for (const client::BrokerDescription& broker : described.brokers)
    brokers.push_back(boost::json::object{
        {"broker", broker.id},
        {"host", broker.host},
        {"port", broker.port},
        {"rack", broker.rack ? boost::json::value(*broker.rack) : nullptr},
        {"fenced", broker.is_fenced},
        {"directories", broker.is_fenced ? boost::json::array() : co_await directories_of(cluster, broker.id)}});
  co_return boost::json::value(boost::json::object{{"cluster", described.id},
                                                   {"controller", quorum ? known(quorum->leader_id) : nullptr},
                                                   {"brokers", std::move(brokers)}});
}

task<Reply> show_broker_settings(client::Cluster& cluster, const Question& question) {
  int32_t id = -1;
  const std::string& text = question.path[1];
  if (std::from_chars(text.data(), text.data() + text.size(), id).ec != std::errc())
    co_return fail(invalid_question("the broker id must be a number"));
  MOLDAU_CO_TRY(const auto entries, co_await client::configs_of_broker(cluster, id, std::nullopt));
  co_return boost::json::value(
      boost::json::object{{"broker", id}, {"settings", settings_json(std::views::values(entries))}});
}

task<Reply> examine(client::Cluster& cluster, const Question&) {
  MOLDAU_CO_TRY(const auto facts, co_await doctor::examine(cluster, examination));
  boost::json::object json = doctor_json(facts, doctor::diagnose(facts));
  json["rebalances"] = rebalances_json(facts);
  co_return boost::json::value(std::move(json));
}

}  // namespace moldau::cli::console
