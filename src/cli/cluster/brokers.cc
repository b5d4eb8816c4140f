#include <fmt/format.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <map>

#include "cli/commands.h"
#include "cli/session.h"
#include "cli/units.h"
#include "client/admin/log_directories.h"
#include "client/admin/nodes.h"
#include "tooling/table.h"

namespace moldau::cli {

namespace {

struct BrokerLoad {
  int64_t leaders = 0;
  int64_t replicas = 0;
  std::optional<int64_t> size_bytes;  // null if the broker does not respond
};

task<std::optional<int64_t>> size_on_disk(client::Cluster& cluster, int32_t broker_id) {
  const auto directories = co_await client::describe_broker_log_dirs(cluster, broker_id);
  if (!directories) co_return std::nullopt;
  int64_t size_bytes = 0;
  for (const auto& directory : *directories)
    for (const auto& replica : directory.replicas) size_bytes += replica.size_bytes;
  co_return size_bytes;
}

boost::json::object broker_json(const client::BrokerDescription& broker, const BrokerLoad& load) {
  return {
      {"broker", broker.id},        {"host", broker.host},
      {"port", broker.port},        {"rack", broker.rack ? boost::json::value(*broker.rack) : nullptr},
      {"fenced", broker.is_fenced}, {"leaders", load.leaders},
      {"replicas", load.replicas},  {"size_bytes", load.size_bytes ? boost::json::value(*load.size_bytes) : nullptr}};
}

task<ExitCode> show_brokers(const Context& context, client::Cluster& cluster) {
  const auto description = co_await client::describe_cluster(cluster);
  if (!description) co_return fail_with(context, description.error());
  const auto topics = co_await cluster.all_topics();
  if (!topics) co_return fail_with(context, topics.error());
  std::map<int32_t, BrokerLoad> loads;
  for (const auto& topic : *topics)
    for (const auto& partition : topic.partitions) {
      if (partition.leader_id >= 0) ++loads[partition.leader_id].leaders;
      for (const int32_t replica : partition.replicas) ++loads[replica].replicas;
    }
  using enum tooling::Table::Align;
  tooling::Table table(
      {{"BROKER", right}, {"ADDRESS"}, {"RACK"}, {"STATE"}, {"LEADERS", right}, {"REPLICAS", right}, {"SIZE", right}});
  boost::json::array json;
  for (const client::BrokerDescription& broker : description->brokers) {
    BrokerLoad& load = loads[broker.id];
    if (!broker.is_fenced) load.size_bytes = co_await size_on_disk(cluster, broker.id);
    json.push_back(broker_json(broker, load));
    table.add({std::to_string(broker.id), fmt::format("{}:{}", broker.host, broker.port), broker.rack.value_or("-"),
               broker.is_fenced ? "fenced" : "running", format_count(load.leaders), format_count(load.replicas),
               load.size_bytes ? format_size(static_cast<uint64_t>(*load.size_bytes)) : "?"});
  }
  if (context.is_json)
    print_json(json);
  else
    print(table.to_string());
  co_return ExitCode::ok;
}

}  // namespace

void add_cluster_brokers(Command cluster, Context& context) {
  Command command = cluster.add_command("brokers", "List brokers with their state, leaders, replicas and size on disk");
  command.set_handler([&context] {
    return run_with_cluster(context,
                            [&](client::Cluster& cluster_client) { return show_brokers(context, cluster_client); });
  });
}

}  // namespace moldau::cli
