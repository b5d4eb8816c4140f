#include <fmt/format.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "cli/commands.h"
#include "cli/session.h"
#include "client/groups/groups.h"
#include "tooling/table.h"

namespace moldau::cli {

namespace {

void print_groups(const Context& context, const std::vector<client::GroupListing>& groups) {
  if (context.is_json) {
    boost::json::array json;
    for (const auto& group : groups) {
      json.push_back(boost::json::object{
          {"group", group.id}, {"state", group.state}, {"type", group.type}, {"protocol_type", group.protocol_type}});
    }
    print_json(json);
    return;
  }
  if (groups.empty()) {
    print("There are no groups. Create one by consuming: moldau consume TOPIC --group NAME\n");
    return;
  }
  tooling::Table table({{"GROUP"}, {"STATE"}, {"TYPE"}, {"PROTOCOL"}});
  for (const auto& group : groups) table.add({group.id, group.state, group.type, group.protocol_type});
  print(table.to_string());
}

task<ExitCode> list_groups(const Context& context, client::Cluster& cluster) {
  const auto list = co_await client::list_groups(cluster);
  if (!list) co_return fail_with(context, list.error());
  print_groups(context, list->groups);
  co_return list->error ? fail_with(context, *list->error) : ExitCode::ok;
}

}  // namespace

void add_group_list(Command group, Context& context) {
  Command command = group.add_command("list", "List groups");
  command.set_handler([&context] {
    return run_with_cluster(context, [&](client::Cluster& cluster) { return list_groups(context, cluster); });
  });
}

}  // namespace moldau::cli
