#include <fmt/format.h>

#include <memory>

#include "base/human_readable.h"
#include "cli/acl/options.h"
#include "cli/commands.h"
#include "cli/session.h"
#include "tooling/acl_output.h"

namespace moldau::cli {

static task<ExitCode> remove_acls(const Context& context, std::vector<client::AclFilter> filters, bool assume_yes,
                                  client::Cluster& cluster) {
  std::vector<client::Acl> found;
  for (const client::AclFilter& filter : filters) {
    const auto matches = co_await client::describe_acls(cluster, filter);
    if (!matches) co_return fail_with(context, matches.error());
    found.insert(found.end(), matches->begin(), matches->end());
  }
  if (found.empty()) {
    print_error(context, "no matching ACLs", "List the existing ACLs with: moldau acl list");
    co_return ExitCode::failed;
  }
  if (!assume_yes && !context.is_json) print(tooling::acls_table(found));
  if (!confirm(context, assume_yes, fmt::format("Remove {}?", pluralize(found.size(), "ACL"))))
    co_return ExitCode::failed;
  const auto removed = co_await client::delete_acls(cluster, filters);
  if (!removed) co_return fail_with(context, removed.error());
  if (context.is_json)
    print_json(tooling::acls_json(*removed));
  else
    print(fmt::format("Removed {}.\n", pluralize(removed->size(), "ACL")));
  co_return ExitCode::ok;
}

void add_acl_remove(Command acl, Context& context) {
  auto options = std::make_shared<tooling::AclOptions>();
  auto assume_yes = std::make_shared<bool>(false);
  Command command = acl.add_command(
      "remove", "Remove ACLs; if no operations are given, remove all of the principal's ACLs on the resource");
  add_acl_options(command, *options);
  command.add_flag("-y,--yes", *assume_yes, "Do not ask for confirmation");
  command.set_handler([options, assume_yes, &context] {
    const auto filters = tooling::filters_of(*options);
    if (!filters) {
      print_error(context, filters.error().message, filters.error().advice);
      return ExitCode::usage;
    }
    return run_with_cluster(
        context, [&](client::Cluster& cluster) { return remove_acls(context, *filters, *assume_yes, cluster); });
  });
}

}  // namespace moldau::cli
