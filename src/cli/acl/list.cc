#include <memory>

#include "cli/acl/options.h"
#include "cli/commands.h"
#include "cli/session.h"
#include "metadata/acl_codes.h"
#include "security/access.h"
#include "tooling/acl_output.h"

namespace moldau::cli {

namespace {

struct AclListOptions {
  std::string principal;
  std::string topic;
  std::string group;
  std::string transactional_id;
  bool is_cluster = false;
};

// For a named resource, lists every ACL that applies to it, including prefixed and wildcard ACLs.
std::vector<client::AclFilter> acl_list_filters(const AclListOptions& options) {
  client::AclFilter base_filter = client::any_acl_filter();
  if (!options.principal.empty()) base_filter.principal_filter = tooling::principal_of(options.principal);
  std::vector<client::AclFilter> filters;
  const auto add = [&](security::ResourceType type, std::string_view name) {
    if (name.empty()) return;
    client::AclFilter filter = base_filter;
    filter.resource_type_filter = static_cast<int8_t>(type);
    filter.resource_name_filter = name;
    filter.pattern_type_filter = static_cast<int8_t>(metadata::AclPattern::match);
    filters.push_back(std::move(filter));
  };
  add(security::ResourceType::topic, options.topic);
  add(security::ResourceType::group, options.group);
  add(security::ResourceType::transactional_id, options.transactional_id);
  if (options.is_cluster) add(security::ResourceType::cluster, security::cluster_name);
  if (filters.empty()) filters.push_back(std::move(base_filter));
  return filters;
}

task<ExitCode> list_acls(const Context& context, std::vector<client::AclFilter> filters, client::Cluster& cluster) {
  std::vector<client::Acl> acls;
  for (const client::AclFilter& filter : filters) {
    auto found = co_await client::describe_acls(cluster, filter);
    if (!found) co_return fail_with(context, found.error());
    acls.insert(acls.end(), found->begin(), found->end());
  }
  if (context.is_json)
    print_json(tooling::acls_json(acls));
  else if (acls.empty())
    print("No matching ACLs. Add one with: moldau acl add USER read --topic NAME\n");
  else
    print(tooling::acls_table(std::move(acls)));
  co_return ExitCode::ok;
}

}  // namespace

void add_acl_list(Command acl, Context& context) {
  auto options = std::make_shared<AclListOptions>();
  Command command = acl.add_command("list", "List all ACLs, or those that apply to a resource");
  command.add_option("principal", options->principal, "Only ACLs for this username or TYPE:NAME");
  command.add_option("--topic", options->topic, "ACLs that apply to this topic, including prefixed ones");
  command.add_option("--group", options->group, "ACLs that apply to this group");
  command.add_option("--transactional-id ID", options->transactional_id, "ACLs that apply to this transactional id");
  command.add_flag("--cluster", options->is_cluster, "ACLs that apply to the cluster resource");
  command.set_handler([options, &context] {
    return run_with_cluster(
        context, [&](client::Cluster& cluster) { return list_acls(context, acl_list_filters(*options), cluster); });
  });
}

}  // namespace moldau::cli
