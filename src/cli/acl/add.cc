#include <memory>

#include "cli/acl/options.h"
#include "cli/commands.h"
#include "cli/session.h"
#include "tooling/acl_output.h"

namespace moldau::cli {

static task<ExitCode> add_acls(const Context& context, std::vector<client::Acl> acls, client::Cluster& cluster) {
  const auto created = co_await client::create_acls(cluster, acls);
  if (!created) co_return fail_with(context, created.error());
  if (context.is_json)
    print_json(tooling::acls_json(acls));
  else
    print("Added:\n" + tooling::acls_table(std::move(acls)));
  co_return ExitCode::ok;
}

void add_acl_add(Command acl, Context& context) {
  auto options = std::make_shared<tooling::AclOptions>();
  Command command = acl.add_command("add", "Add allow or deny ACLs");
  add_acl_options(command, *options);
  command.set_handler([options, &context] {
    const auto acls = tooling::acls_of(*options);
    if (!acls) {
      print_error(context, acls.error().message, acls.error().advice);
      return ExitCode::usage;
    }
    return run_with_cluster(context, [&](client::Cluster& cluster) { return add_acls(context, *acls, cluster); });
  });
}

}  // namespace moldau::cli
