#include <algorithm>

#include "cli/cluster/health.h"
#include "cli/commands.h"
#include "cli/session.h"
#include "client/admin/configs.h"

namespace moldau::cli {

static task<client::client_result<ClusterReport>> collect_cluster_report(client::Cluster& cluster) {
  ClusterReport report;
  MOLDAU_CO_TRY(report.cluster, co_await client::describe_cluster(cluster));
  MOLDAU_CO_TRY(report.topics, co_await cluster.all_topics());
  MOLDAU_CO_TRY(report.may_hide_topics, co_await client::may_hide_topics(cluster));
  std::vector<std::string> names;
  for (const auto& topic : report.topics)
    if (std::ranges::any_of(topic.partitions,
                            [](const auto& partition) { return partition.isr.size() < partition.replicas.size(); }))
      names.push_back(topic.name);
  constexpr const char* setting = "min.insync.replicas";
  MOLDAU_CO_TRY(const auto configs, co_await client::describe_topic_configs(cluster, std::move(names), {setting}));
  for (const auto& [topic, entries] : configs)
    if (const auto number = client::config_as_number(entries, setting)) report.min_insync_replicas[topic] = *number;
  // Brokers forward DescribeQuorum and ListPartitionReassignments to the active controller. Produce a report even if
  // there is no active controller, because that is when operators need it most.
  const auto quorum = co_await client::describe_quorum(cluster);
  if (!quorum && quorum.error().kind != client::Error::Kind::timed_out && !client::should_retry(quorum.error()))
    co_return fail(quorum.error());
  if (quorum && quorum->leader_id >= 0) {
    report.controller_id = quorum->leader_id;
    report.unresponsive_voters = quorum->missing_voters();
    std::erase_if(report.unresponsive_voters, [&report](int32_t id) {  // fenced brokers are reported separately
      const client::BrokerDescription* broker = report.cluster.find(id);
      return broker != nullptr && broker->is_fenced;
    });
    MOLDAU_CO_TRY(report.reassignments, co_await client::list_reassignments(cluster));
  }
  co_return report;
}

static task<ExitCode> show_status(const Context& context, client::Cluster& cluster) {
  const auto report = co_await collect_cluster_report(cluster);
  if (!report) co_return fail_with(context, report.error());
  const ClusterHealth health = health_of(*report);
  if (context.is_json)
    print_json(health_json(*report, health));
  else
    print(health_text(*report, health) + (report->may_hide_topics ? hidden_topics_note : ""));
  if (health.affects_clients() || !report->controller_id) co_return ExitCode::failed;
  co_return report->may_hide_topics ? ExitCode::not_examined : ExitCode::ok;
}

void add_cluster_status(Command cluster, Context& context) {
  Command command = cluster.add_command(
      "status",
      "Report cluster health; exit code 1 if partitions are offline or under min ISR, or no controller responds");
  command.set_handler([&context] {
    return run_with_cluster(context,
                            [&](client::Cluster& cluster_client) { return show_status(context, cluster_client); });
  });
}

}  // namespace moldau::cli
