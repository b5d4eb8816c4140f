#include <fmt/format.h>

#include <boost/json/object.hpp>
#include <memory>

#include "cli/commands.h"
#include "cli/config_changes.h"
#include "cli/session.h"
#include "cli/unknown_names.h"
#include "client/admin/configs.h"

namespace moldau::cli {

namespace {

struct GroupAlterOptions {
  std::string name;
  std::vector<std::string> set;
  std::vector<std::string> unset;
  bool is_dry_run = false;
};

task<ExitCode> alter_group(const Context& context, const GroupAlterOptions& options,
                           std::vector<client::ConfigChange> changes, client::Cluster& cluster) {
  const size_t count = changes.size();
  const auto altered =
      co_await client::alter_group_configs(cluster, options.name, std::move(changes), options.is_dry_run);
  if (!altered)
    co_return fail_with(context, with_config_suggestion(altered.error(), metadata::ConfigTable::group, options.set));
  if (context.is_json)
    print_json(
        boost::json::object{{"group", options.name}, {"changed_settings", count}, {"dry_run", options.is_dry_run}});
  else
    print(fmt::format("{} {} setting{} of group {}.\n", options.is_dry_run ? "Would change" : "Changed", count,
                      count == 1 ? "" : "s", options.name));
  co_return ExitCode::ok;
}

}  // namespace

void add_group_alter(Command group, Context& context) {
  auto options = std::make_shared<GroupAlterOptions>();
  Command command = group.add_command("alter", "Change a group's settings; the group need not exist yet");
  command.add_option("name GROUP", options->name, "The group").required();
  command.add_option("--set KEY=VALUE", options->set, "Change a setting, key=value; may be repeated");
  command.add_option("--unset KEY", options->unset, "Reset a setting to its default; may be repeated");
  command.add_flag("--dry-run", options->is_dry_run, "Validate the changes without applying them");
  command.set_handler([options, &context] {
    const auto changes = parse_config_changes(context, options->set, options->unset);
    if (!changes) return ExitCode::usage;
    if (changes->empty()) {
      print_error(context, "nothing to change", "Specify --set key=value or --unset key");
      return ExitCode::usage;
    }
    return run_with_cluster(
        context, [&](client::Cluster& cluster) { return alter_group(context, *options, *changes, cluster); });
  });
}

}  // namespace moldau::cli
