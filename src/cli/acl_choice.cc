#include "cli/acl_choice.h"

#include <fmt/format.h>

#include "base/ip_address.h"
#include "metadata/acl_terms.h"
#include "protocol/topic_name.h"
#include "security/access.h"

namespace moldau::cli {

using metadata::AclPattern;
using metadata::AclPermission;
using security::ResourceType;
using enum security::Operation;

namespace {

struct Chosen {
  ResourceType type;
  std::string name;
  std::vector<int8_t> operations;
};

int8_t code(security::Operation operation) { return static_cast<int8_t>(operation); }

std::string operations_on(ResourceType type) {
  std::string names;
  for (const metadata::AclTerm& term : metadata::acl_operations())
    if ((security::operations_of(type) >> term.code & 1) != 0)
      names += fmt::format("{}{}", names.empty() ? "" : ", ", term.name);
  return names;
}

result<std::vector<int8_t>, AclProblem> read_operations(const AclChoice& choice, ResourceType type) {
  std::vector<int8_t> codes;
  for (const std::string& name : choice.operations) {
    const auto operation = metadata::find_acl_term(metadata::acl_operations(), name);
    const bool applies =
        operation && (*operation == metadata::all_operations || (security::operations_of(type) >> *operation & 1) != 0);
    if (!applies)
      return fail(
          AclProblem{fmt::format("invalid operation '{}' for resource type {}", name,
                                 metadata::name_of_term(metadata::acl_resource_types(), static_cast<int8_t>(type))),
                     fmt::format("Specify All, or any of: {}", operations_on(type))});
    codes.push_back(*operation);
  }
  return codes;
}

// The operations that kafka-acls --producer and --consumer grant.
std::vector<int8_t> operations_of_client(const AclChoice& choice, ResourceType type) {
  std::vector<int8_t> codes;
  const auto add = [&codes](std::initializer_list<security::Operation> operations) {
    for (const security::Operation operation : operations)
      if (std::ranges::find(codes, code(operation)) == codes.end()) codes.push_back(code(operation));
  };
  if (choice.is_producer && type == ResourceType::topic) add({write, describe, create});
  if (choice.is_producer && type == ResourceType::transactional_id) add({write, describe});
  if (choice.is_consumer && type == ResourceType::topic) add({read, describe});
  if (choice.is_consumer && type == ResourceType::group) add({read});
  return codes;
}

std::optional<AclProblem> problem_of(const AclChoice& choice) {
  const bool is_client = choice.is_producer || choice.is_consumer;
  if (is_client && (!choice.operations.empty() || choice.denies))
    return AclProblem{"--producer and --consumer imply the operations", "Omit the operations and --deny"};
  if (is_client && choice.topics.empty()) return AclProblem{"a producer or consumer needs a topic", "Add --topic NAME"};
  if (choice.is_consumer && choice.groups.empty())
    return AclProblem{"a consumer needs a group", "Add --group NAME, or --group '*' for every group"};
  if (choice.is_cluster && choice.is_prefix)
    return AclProblem{"--prefix does not apply to the cluster resource",
                      "Omit --prefix, or use a separate command for the cluster ACLs"};
  for (const std::string& host : choice.hosts)
    if (host != metadata::acl_wildcard && !parse_ip_address(host) && !parse_subnet(host))
      return AclProblem{fmt::format("'{}' is not an IP address", host),
                        "ACLs match clients by IP address: specify an address, or a subnet such as 10.1.0.0/16"};
  return std::nullopt;
}

result<std::vector<Chosen>, AclProblem> resources_of(const AclChoice& choice) {
  if (const auto problem = problem_of(choice)) return fail(*problem);
  std::vector<Chosen> resources;
  const auto add = [&](ResourceType type, const std::vector<std::string>& names) -> result<void, AclProblem> {
    if (names.empty()) return {};
    const bool is_client = choice.is_producer || choice.is_consumer;
    std::vector<int8_t> operations = operations_of_client(choice, type);
    if (!is_client) {
      MOLDAU_TRY(operations, read_operations(choice, type));
    } else if (operations.empty()) {
      return fail(AclProblem{
          fmt::format("--{} does not apply to resource type {}", choice.is_producer ? "producer" : "consumer",
                      metadata::name_of_term(metadata::acl_resource_types(), static_cast<int8_t>(type))),
          "Omit that resource, or list the operations explicitly"});
    }
    for (const std::string& name : names) resources.push_back({type, name, operations});
    return {};
  };
  MOLDAU_CHECK(add(ResourceType::topic, choice.topics));
  MOLDAU_CHECK(add(ResourceType::group, choice.groups));
  MOLDAU_CHECK(add(ResourceType::transactional_id, choice.transactional_ids));
  if (choice.is_cluster) MOLDAU_CHECK(add(ResourceType::cluster, {std::string(security::cluster_name)}));
  if (resources.empty())
    return fail(AclProblem{"no resource specified", "Add --topic, --group, --transactional-id or --cluster"});
  return resources;
}

// Validates on the client because brokers, as in Kafka, accept ACLs for invalid resource names.
std::optional<AclProblem> problem_of_name(const Chosen& resource, bool is_prefix) {
  const std::string type = metadata::name_of_term(metadata::acl_resource_types(), static_cast<int8_t>(resource.type));
  const std::string& name = resource.name;
  if (name.empty()) return AclProblem{fmt::format("the {} name is empty", type), "Specify a name, or '*' for all"};
  if (name == metadata::acl_wildcard)
    return is_prefix ? std::optional(AclProblem{"'*' is not a prefix", "Omit --prefix: '*' already matches all names"})
                     : std::nullopt;
  if (resource.type != ResourceType::topic) return std::nullopt;
  const bool begins_valid_name = is_prefix && (name == "." || name == "..");
  const auto invalid = begins_valid_name ? std::nullopt : protocol::invalid_topic_name(name);
  if (!invalid) return std::nullopt;
  return AclProblem{fmt::format("invalid topic name '{}': the ACL would have no effect", name),
                    "Topic names have up to 249 letters, digits, dots, underscores and hyphens. To match several "
                    "topics, specify their common prefix and --prefix"};
}

int8_t pattern_of(const AclChoice& choice) {
  return static_cast<int8_t>(choice.is_prefix ? AclPattern::prefixed : AclPattern::literal);
}

}  // namespace

void add_acl_options(Command command, AclChoice& choice) {
  command.add_option("principal", choice.principal, "A username, TYPE:NAME, or '*' for all users").required();
  command.add_option("operations", choice.operations,
                     "Operations, such as read, write, describe, alter-configs or all");
  command.add_option("--topic", choice.topics, "Topics; '*' for all");
  command.add_option("--group", choice.groups, "Groups; '*' for all");
  command.add_option("--transactional-id", choice.transactional_ids, "Transactional ids; '*' for all");
  command.add_flag("--cluster", choice.is_cluster, "The cluster resource");
  command.add_flag("--prefix", choice.is_prefix, "Treat the resource names as prefixes");
  command.add_option("--host", choice.hosts, "Restrict to these IP addresses or subnets, such as 10.1.0.0/16");
  command.add_flag("--deny", choice.denies, "Deny instead of allow; deny ACLs take precedence");
  command.add_flag("--producer", choice.is_producer,
                   "The operations a producer needs on the topics and transactional ids");
  command.add_flag("--consumer", choice.is_consumer, "The operations a consumer needs on the topics and groups");
}

std::string principal_of(const std::string& text) {
  return text.find(':') == std::string::npos ? "User:" + text : text;
}

result<std::vector<client::Acl>, AclProblem> acls_of(const AclChoice& choice) {
  MOLDAU_TRY(const std::vector<Chosen> resources, resources_of(choice));
  if (resources.front().operations.empty())
    return fail(AclProblem{"no operation specified",
                           fmt::format("Specify All, or any of: {}", operations_on(resources.front().type))});
  for (const Chosen& resource : resources)
    if (auto problem = problem_of_name(resource, choice.is_prefix)) return fail(*std::move(problem));
  std::vector<client::Acl> acls;
  for (const Chosen& resource : resources)
    for (const int8_t operation : resource.operations)
      for (const std::string& host : choice.hosts.empty() ? std::vector<std::string>{"*"} : choice.hosts)
        acls.push_back(
            {.resource_type = static_cast<int8_t>(resource.type),
             .resource_name = resource.name,
             .resource_pattern_type = pattern_of(choice),
             .principal = principal_of(choice.principal),
             .host = host,
             .operation = operation,
             .permission_type = static_cast<int8_t>(choice.denies ? AclPermission::deny : AclPermission::allow)});
  return acls;
}

result<std::vector<client::AclFilter>, AclProblem> filters_of(const AclChoice& choice) {
  MOLDAU_TRY(const std::vector<Chosen> resources, resources_of(choice));
  std::vector<std::optional<std::string>> hosts(choice.hosts.begin(), choice.hosts.end());
  if (hosts.empty()) hosts.emplace_back(std::nullopt);
  const bool is_any = !choice.denies && !choice.is_producer && !choice.is_consumer;
  std::vector<client::AclFilter> filters;
  for (const Chosen& resource : resources)
    for (const int8_t operation :
         resource.operations.empty() ? std::vector<int8_t>{metadata::any_acl_term} : resource.operations)
      for (const auto& host : hosts)
        filters.push_back({.resource_type_filter = static_cast<int8_t>(resource.type),
                           .resource_name_filter = resource.name,
                           .pattern_type_filter = pattern_of(choice),
                           .principal_filter = principal_of(choice.principal),
                           .host_filter = host,
                           .operation = operation,
                           .permission_type = static_cast<int8_t>(is_any          ? AclPermission::any
                                                                  : choice.denies ? AclPermission::deny
                                                                                  : AclPermission::allow)});
  return filters;
}

}  // namespace moldau::cli
