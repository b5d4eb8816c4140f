#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <memory>

#include "cli/commands.h"
#include "cli/session.h"
#include "protocol/topic_name.h"
#include "tooling/table.h"

namespace moldau::cli {

namespace {

task<ExitCode> list(const Context& context, bool with_internal, client::Cluster& cluster) {
  auto metadata = co_await cluster.metadata(std::nullopt);
  if (!metadata) co_return fail_with(context, metadata.error());
  auto& topics = metadata->topics;
  // Apache Kafka does not mark Moldau-specific topics as internal, and no broker marks __remote_log_metadata.
  for (auto& topic : topics)
    topic.is_internal |=
        protocol::is_internal_topic(topic.name.value_or("")) || topic.name == protocol::remote_log_metadata_topic;
  std::erase_if(topics,
                [with_internal](const auto& topic) { return !topic.name || (topic.is_internal && !with_internal); });
  std::ranges::sort(topics, {}, [](const auto& topic) -> const std::string& { return *topic.name; });
  if (context.is_json) {
    boost::json::array list;
    for (const auto& topic : topics) {
      list.push_back(boost::json::object{
          {"topic", *topic.name},
          {"id", topic.topic_id.to_string()},
          {"internal", topic.is_internal},
          {"partitions", topic.partitions.size()},
          {"replication_factor", topic.partitions.empty() ? 0 : topic.partitions.front().replica_nodes.size()}});
    }
    print_json(list);
    co_return ExitCode::ok;
  }
  if (topics.empty()) {
    print("No topics found: there are none, or this user is not authorized to describe them.\n");
    co_return ExitCode::ok;
  }
  tooling::Table table(
      {{"TOPIC"}, {"PARTITIONS", tooling::Table::Align::right}, {"REPLICAS", tooling::Table::Align::right}, {"STATE"}});
  for (const auto& topic : topics) {
    const auto leaderless = std::ranges::count_if(topic.partitions, [](const auto& p) { return p.leader_id < 0; });
    const auto under_replicated = std::ranges::count_if(
        topic.partitions, [](const auto& p) { return p.isr_nodes.size() < p.replica_nodes.size(); });
    std::string state = "ok";
    if (leaderless > 0)
      state = fmt::format("{} without a leader", leaderless);
    else if (under_replicated > 0)
      state = fmt::format("{} under-replicated", under_replicated);
    table.add({*topic.name, std::to_string(topic.partitions.size()),
               std::to_string(topic.partitions.empty() ? 0 : topic.partitions.front().replica_nodes.size()), state});
  }
  print(table.to_string());
  co_return ExitCode::ok;
}

}  // namespace

void add_topic_list(Command topic, Context& context) {
  auto with_internal = std::make_shared<bool>(false);
  Command command = topic.add_command("list", "List topics");
  command.add_flag("--internal", *with_internal, "Include internal topics, such as __consumer_offsets");
  command.set_handler([with_internal, &context] {
    return run_with_cluster(context, [&](client::Cluster& cluster) { return list(context, *with_internal, cluster); });
  });
}

}  // namespace moldau::cli
