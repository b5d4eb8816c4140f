#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <iterator>

#include "cli/cluster/health.h"
#include "cli/commands.h"
#include "cli/session.h"
#include "cli/units.h"
#include "client/admin/nodes.h"
#include "doctor/durability_baseline.h"
#include "tooling/table.h"

namespace moldau::cli {

using doctor::Deviation;

static void show_deviations(const std::vector<Deviation>& deviations, size_t topic_count, size_t running_brokers) {
  if (deviations.empty()) {
    print(fmt::format(
        "{} checked, no problems found: replication factor {}, min.insync.replicas {}, no unclean leader election.\n",
        pluralize(topic_count, "topic"), doctor::durable_replication_factor, doctor::durable_min_insync_replicas));
    return;
  }
  tooling::Table table({{"TOPIC"}, {"SETTING"}, {"VALUE"}, {"RECOMMENDED"}});
  for (const Deviation& deviation : deviations)
    table.add({deviation.topic, deviation.setting, deviation.value, deviation.recommended});
  print(table.to_string() + "\nTo fix this:\n");
  if (running_brokers < doctor::durable_replication_factor)
    print(fmt::format(
        "  Start {} first.\n",
        pluralize(static_cast<size_t>(doctor::durable_replication_factor - running_brokers), "more broker")));
  for (const Deviation& deviation : deviations) print(fmt::format("  {}\n", printable(deviation.remedy)));
}

// Checks the defaults that newly created topics would get.
static task<std::vector<Deviation>> check_defaults(client::Cluster& cluster,
                                                   const client::ClusterDescription& description,
                                                   const std::vector<client::TopicMetadata>& topics) {
  std::vector<Deviation> deviations;
  if (const auto defaults = co_await client::create_topic(cluster, {.name = "moldau-check", .validate_only = true}))
    deviations = doctor::new_topic_deviations(*defaults);
  for (const auto& broker : description.brokers) {
    if (broker.is_fenced) continue;
    if (const auto settings =
            co_await client::describe_broker_configs(cluster, broker.id, doctor::broker_config_names()))
      std::ranges::move(doctor::broker_deviations(broker.id, *settings, topics), std::back_inserter(deviations));
  }
  co_return deviations;
}

static task<ExitCode> check_durability(const Context& context, client::Cluster& cluster) {
  const auto description = co_await client::describe_cluster(cluster);
  if (!description) co_return fail_with(context, description.error());
  const auto topics = co_await cluster.all_topics();
  if (!topics) co_return fail_with(context, topics.error());
  std::vector<std::string> names;
  for (const auto& topic : *topics) names.push_back(topic.name);
  const auto configs =
      co_await client::describe_topic_configs(cluster, std::move(names), doctor::durability_config_names());
  if (!configs) co_return fail_with(context, configs.error());
  std::vector<Deviation> deviations = doctor::topic_deviations(*topics, *configs);
  std::ranges::move(co_await check_defaults(cluster, *description, *topics), std::back_inserter(deviations));
  if (context.is_json) {
    boost::json::array json;
    for (const Deviation& deviation : deviations)
      json.push_back(boost::json::object{{"topic", deviation.topic},
                                         {"setting", deviation.setting},
                                         {"value", deviation.value},
                                         {"wanted", deviation.recommended},
                                         {"remedy", deviation.remedy}});
    print_json(json);
  } else {
    const auto running_broker_count =
        std::ranges::count(description->brokers, false, &client::BrokerDescription::is_fenced);
    show_deviations(deviations, topics->size(), static_cast<size_t>(running_broker_count));
  }
  const auto may_hide_topics = co_await client::may_hide_topics(cluster);
  if (!may_hide_topics) co_return fail_with(context, may_hide_topics.error());
  if (*may_hide_topics) fmt::print(context.is_json ? stderr : stdout, "{}", hidden_topics_note);
  if (!deviations.empty()) co_return ExitCode::failed;
  co_return *may_hide_topics ? ExitCode::not_examined : ExitCode::ok;
}

void add_cluster_check(Command cluster, Context& context) {
  Command command = cluster.add_command("check",
                                        "List topics that could lose records or become unavailable if a broker fails, "
                                        "with the commands to fix them; exit code 1 if there are any");
  command.set_handler([&context] {
    return run_with_cluster(context,
                            [&](client::Cluster& cluster_client) { return check_durability(context, cluster_client); });
  });
}

}  // namespace moldau::cli
