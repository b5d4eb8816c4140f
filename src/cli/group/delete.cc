#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/json/object.hpp>
#include <memory>

#include "cli/commands.h"
#include "cli/session.h"
#include "cli/unknown_names.h"
#include "client/groups/groups.h"

namespace moldau::cli {

namespace {

struct GroupDeleteOptions {
  std::vector<std::string> names;
  bool assume_yes = false;
};

task<ExitCode> delete_named_groups(const Context& context, const GroupDeleteOptions& options,
                                   client::Cluster& cluster) {
  ExitCode exit_code = ExitCode::ok;
  for (const std::string& name : options.names) {
    const auto deleted = co_await client::delete_group(cluster, name);
    if (!deleted) {
      exit_code = co_await fail_for_group(context, cluster, name, deleted.error());
      if (exit_code == ExitCode::cannot_connect) co_return exit_code;
      continue;
    }
    if (context.is_json)
      print_json(boost::json::object{{"group", name}, {"deleted", true}});
    else
      print(fmt::format("Deleted group {}.\n", name));
  }
  co_return exit_code;
}

}  // namespace

void add_group_delete(Command group, Context& context) {
  auto options = std::make_shared<GroupDeleteOptions>();
  Command command = group.add_command("delete", "Delete empty groups and their committed offsets");
  command.add_option("name GROUP", options->names, "Groups to delete").required();
  command.add_flag("-y,--yes", options->assume_yes, "Do not ask for confirmation");
  command.set_handler([options, &context] {
    if (!confirm(context, options->assume_yes,
                 fmt::format("Delete {} with all committed offsets?", fmt::join(options->names, ", "))))
      return ExitCode::failed;
    return run_with_cluster(context,
                            [&](client::Cluster& cluster) { return delete_named_groups(context, *options, cluster); });
  });
}

}  // namespace moldau::cli
