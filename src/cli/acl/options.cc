#include "cli/acl/options.h"

namespace moldau::cli {

void add_acl_options(Command command, tooling::AclOptions& options) {
  command.add_option("principal", options.principal, "A username, TYPE:NAME, or '*' for all users").required();
  command.add_option("operations OPERATION", options.operations,
                     "Operations, such as read, write, describe, alter-configs or all");
  command.add_option("--topic", options.topics, "Topics; '*' for all");
  command.add_option("--group", options.groups, "Groups; '*' for all");
  command.add_option("--transactional-id ID", options.transactional_ids, "Transactional ids; '*' for all");
  command.add_flag("--cluster", options.is_cluster, "The cluster resource");
  command.add_flag("--prefix", options.is_prefix, "Treat the resource names as prefixes");
  command.add_option("--host", options.hosts, "Restrict to these IP addresses or subnets, such as 10.1.0.0/16");
  command.add_flag("--deny", options.is_deny, "Deny instead of allow; deny ACLs take precedence");
  command.add_flag("--producer", options.is_producer,
                   "The operations a producer needs on the topics and transactional ids");
  command.add_flag("--consumer", options.is_consumer, "The operations a consumer needs on the topics and groups");
}

}  // namespace moldau::cli
