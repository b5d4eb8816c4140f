#include <memory>
#include <ranges>
#include <utility>

#include "base/human_readable.h"
#include "cli/commands.h"
#include "cli/session.h"
#include "cli/unknown_names.h"
#include "tooling/group_output.h"
#include "tooling/settings.h"

namespace moldau::cli {

namespace {

// A group can be configured before its first member joins.
task<void> show_preconfigured_settings(client::Cluster& cluster, std::string name) {
  const auto settings = co_await client::fetch_group_config(cluster, name);
  if (const std::string text = settings ? tooling::group_settings_text(*settings) : ""; !text.empty())
    print("Group " + printable(name) + " (settings apply once a member joins)\n" + text);
}

task<ExitCode> describe_named_groups(const Context& context, const std::vector<std::string>& names,
                                     client::Cluster& cluster) {
  ExitCode exit_code = ExitCode::ok;
  bool is_first = true;
  for (const std::string& name : names) {
    const auto group = co_await client::describe_group(cluster, name);
    if (!group) {
      exit_code = co_await fail_for_group(context, cluster, name, group.error());
      if (exit_code == ExitCode::cannot_connect) co_return exit_code;
      if (group.error().code == protocol::ErrorCode::group_id_not_found && !context.is_json)
        co_await show_preconfigured_settings(cluster, name);
      continue;
    }
    const auto lags = co_await tooling::group_lag(cluster, *group);
    if (!lags) co_return fail_with(context, lags.error());
    // Best effort: the caller may lack DescribeConfigs permission, and brokers before Kafka 4.0 have no group configs.
    const auto settings = co_await client::fetch_group_config(cluster, name);
    if (context.is_json) {
      boost::json::object json = tooling::group_json(*group, *lags);
      json["settings"] = settings ? boost::json::value(tooling::settings_json(std::views::values(*settings))) : nullptr;
      print_json(json);
      continue;
    }
    if (!std::exchange(is_first, false)) print("\n");
    print(tooling::group_text(*group, *lags, settings.value_or(client::ConfigEntries())));
  }
  co_return exit_code;
}

}  // namespace

void add_group_describe(Command group, Context& context) {
  auto names = std::make_shared<std::vector<std::string>>();
  Command command = group.add_command("describe", "Show members, settings, offsets, lag and in-flight records");
  command.add_option("name GROUP", *names, "Groups to describe").required();
  command.set_handler([names, &context] {
    return run_with_cluster(context,
                            [&](client::Cluster& cluster) { return describe_named_groups(context, *names, cluster); });
  });
}

}  // namespace moldau::cli
