#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <iterator>

#include "cli/commands.h"
#include "cli/session.h"
#include "cli/table.h"
#include "cli/units.h"
#include "client/nodes.h"
#include "doctor/durable_recipe.h"

namespace moldau::cli {

using doctor::Deviation;

static void show_deviations(const std::vector<Deviation>& found, size_t topics, size_t running_brokers) {
  if (found.empty()) {
    print(fmt::format(
        "{} checked, no problems found: replication factor {}, min.insync.replicas {}, no unclean leader election.\n",
        counted(topics, "topic"), doctor::durable_replication_factor, doctor::durable_min_insync_replicas));
    return;
  }
  Table table({{"TOPIC"}, {"SETTING"}, {"VALUE"}, {"RECOMMENDED"}});
  for (const Deviation& one : found) table.add({one.topic, one.setting, one.value, one.wanted});
  print(table.to_string() + "\nTo fix this:\n");
  if (running_brokers < doctor::durable_replication_factor)
    print(
        fmt::format("  Start {} first.\n",
                    counted(static_cast<size_t>(doctor::durable_replication_factor - running_brokers), "more broker")));
  for (const Deviation& one : found) print(fmt::format("  {}\n", printable(one.remedy)));
}

// Checks the defaults that newly created topics would get.
static task<std::vector<Deviation>> check_defaults(client::Cluster& cluster,
                                                   const client::ClusterDescription& described,
                                                   const std::vector<client::TopicMetadata>& topics) {
  std::vector<Deviation> found;
  if (const auto defaults = co_await client::create_topic(cluster, {.name = "moldau-check", .validate_only = true}))
    found = doctor::deviations_of_new_topics(*defaults);
  for (const auto& broker : described.brokers) {
    if (broker.is_fenced) continue;
    if (const auto settings =
            co_await client::configs_of_broker(cluster, broker.id, doctor::settings_of_internal_topics()))
      std::ranges::move(doctor::deviations_of_broker(broker.id, *settings, topics), std::back_inserter(found));
  }
  co_return found;
}

static task<ExitCode> check_recipe(const Context& context, client::Cluster& cluster) {
  const auto described = co_await client::describe_cluster(cluster);
  if (!described) co_return fail_with(context, described.error());
  const auto topics = co_await cluster.all_topics();
  if (!topics) co_return fail_with(context, topics.error());
  std::vector<std::string> names;
  for (const auto& topic : *topics) names.push_back(topic.name);
  const auto configs = co_await client::configs_of_topics(cluster, std::move(names), doctor::settings_of_recipe());
  if (!configs) co_return fail_with(context, configs.error());
  std::vector<Deviation> found = doctor::deviations(*topics, *configs);
  std::ranges::move(co_await check_defaults(cluster, *described, *topics), std::back_inserter(found));
  if (context.is_json) {
    boost::json::array json;
    for (const Deviation& one : found)
      json.push_back(boost::json::object{{"topic", one.topic},
                                         {"setting", one.setting},
                                         {"value", one.value},
                                         {"wanted", one.wanted},
                                         {"remedy", one.remedy}});
    print_json(json);
  } else {
    const auto running = std::ranges::count(described->brokers, false, &client::BrokerDescription::is_fenced);
    show_deviations(found, topics->size(), static_cast<size_t>(running));
  }
  co_return found.empty() ? ExitCode::ok : ExitCode::failed;
}

void add_cluster_check(Command cluster, Context& context) {
  Command command = cluster.add_command("check",
                                        "List topics that could lose records or become unavailable if a broker fails, "
                                        "with the commands to fix them; exit code 1 if there are any");
  command.runs([&context] {
    return run_with_cluster(context, [&](client::Cluster& connected) { return check_recipe(context, connected); });
  });
}

}  // namespace moldau::cli
