#include <fmt/format.h>

#include <memory>

#include "base/readable.h"
#include "cli/acl_choice.h"
#include "cli/acl_output.h"
#include "cli/commands.h"
#include "cli/session.h"

namespace moldau::cli {

static task<ExitCode> remove_acls(const Context& context, std::vector<client::AclFilter> filters, bool is_sure,
                                  client::Cluster& cluster) {
  std::vector<client::Acl> found;
  for (const client::AclFilter& filter : filters) {
    const auto some = co_await client::find_acls(cluster, filter);
    if (!some) co_return fail_with(context, some.error());
    found.insert(found.end(), some->begin(), some->end());
  }
  if (found.empty()) {
    complain(context, "no matching ACLs", "List the existing ACLs with: moldau acl list");
    co_return ExitCode::failed;
  }
  if (!is_sure && !context.is_json) print(acls_table(found));
  if (!confirm(is_sure, fmt::format("Remove {}?", counted(found.size(), "ACL")))) co_return ExitCode::failed;
  const auto removed = co_await client::delete_acls(cluster, filters);
  if (!removed) co_return fail_with(context, removed.error());
  if (context.is_json)
    print_json(acls_json(*removed));
  else
    print(fmt::format("Removed {}.\n", counted(removed->size(), "ACL")));
  co_return ExitCode::ok;
}

void add_acl_remove(Command acl, Context& context) {
  auto choice = std::make_shared<AclChoice>();
  auto is_sure = std::make_shared<bool>(false);
  Command command =
      acl.add_command("remove", "Remove ACLs; without operations, all of a principal's ACLs on a resource");
  add_acl_options(command, *choice);
  command.add_flag("-y,--yes", *is_sure, "Do not ask for confirmation");
  command.runs([choice, is_sure, &context] {
    const auto filters = filters_of(*choice);
    if (!filters) {
      complain(context, filters.error().message, filters.error().advice);
      return ExitCode::usage;
    }
    return run_with_cluster(
        context, [&](client::Cluster& cluster) { return remove_acls(context, *filters, *is_sure, cluster); });
  });
}

}  // namespace moldau::cli
